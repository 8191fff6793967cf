# A new cluster is made only if no control machine is in one, so a replaced first machine joins the others.
- name: Look for a control machine that is in a cluster
  ansible.builtin.stat:
    path: /var/lib/paddock/node/node.conf
  delegate_to: "{{ item }}"
  loop: "{{ groups.paddock_controls }}"
  register: paddock_others

- name: Note these machines, and the words for both commands
  ansible.builtin.set_fact:
    paddock_members: "{{ paddock_others.results | selectattr('stat.exists') | map(attribute='item') | list }}"
    paddock_words: "{{ (['--address', paddock_address] if paddock_address else []) + paddock_settings }}"

- name: Make the cluster
  when: not paddock_members
  block:
    - name: Run paddock cluster init
      ansible.builtin.command:
        argv: "{{ [paddock_program, 'cluster', 'init', '--json', '--role', paddock_role] + paddock_words }}"
      register: paddock_founded

    - name: Save the first password
      ansible.builtin.copy:
        content: "{{ (paddock_founded.stdout | from_json).password }}\n"
        dest: "{{ paddock_password_file }}"
        mode: "600"
      delegate_to: localhost
      become: false
      no_log: true

- name: Join the cluster
  when: paddock_members | length > 0
  block:
    - name: Get a token, and the member's address
      ansible.builtin.shell: |
        set -eu
        PATH=$PATH:/usr/local/bin
        sed -n 's/^address=//p' /var/lib/paddock/node/node.conf
        paddock cluster token --role {{ paddock_role | quote }} --ttl 10m --quiet
      delegate_to: "{{ paddock_members[0] }}"
      register: paddock_token

    - name: Run paddock cluster join
      ansible.builtin.command:
        argv: "{{ [paddock_program, 'cluster', 'join', paddock_token.stdout_lines[0], '--token', '-'] + paddock_words }}"
        stdin: "{{ paddock_token.stdout_lines[1] }}"
