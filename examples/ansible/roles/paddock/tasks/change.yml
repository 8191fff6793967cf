# The running programs tell what is left to do, so the next run finishes an upgrade that was interrupted.
- name: List the daemons that run a replaced program
  ansible.builtin.shell: |
    for unit in $(systemctl list-units --plain --no-legend --state=running 'paddock-*.service' | cut -d' ' -f1); do
      case $(readlink "/proc/$(systemctl show --value -p MainPID "$unit")/exe") in
      */paddock*' (deleted)') echo "$unit" ;;
      esac
    done
  register: paddock_outdated
  changed_when: false
  check_mode: false

- name: Restart them
  when: paddock_outdated.stdout_lines | length > 0
  block:
    - name: Wait until all machines are healthy
      ansible.builtin.import_tasks: healthy.yml

    # Queries wait while it restarts, so it must not share a slow processor with the start of the other daemons.
    - name: Restart the DNS server first
      ansible.builtin.command: systemctl restart paddock-dns.service
      when: "'paddock-dns.service' in paddock_outdated.stdout_lines"

    - name: Restart the other daemons, while the tasks go on
      ansible.builtin.command:
        argv: "{{ ['systemctl', 'restart'] + others }}"
      vars:
        others: "{{ paddock_outdated.stdout_lines | reject('eq', 'paddock-dns.service') | list }}"
      when: others | length > 0

    - name: Wait until all machines are healthy again
      ansible.builtin.import_tasks: healthy.yml

- name: Read the machine's address and which settings it lacks
  ansible.builtin.shell: |
    settings=/var/lib/paddock/node/node.conf
    sed -n 's/^address=//p' $settings
    {% for setting in paddock_settings %}
    grep -qxF -- {{ setting | quote }} $settings || printf '%s\n' {{ setting | quote }}
    {% endfor %}
  register: paddock_lacking
  changed_when: false
  check_mode: false

- name: Change the settings, which the machine takes back if they make it unhealthy
  ansible.builtin.command:
    argv: "{{ ['paddock', 'node', 'settings'] + paddock_lacking.stdout_lines }}"
  environment:
    PATH: /usr/local/bin:/usr/bin:/bin
  delegate_to: "{{ groups.paddock_controls[0] }}"
  when: paddock_lacking.stdout_lines | length > 1
