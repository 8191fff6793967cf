- name: Ask the first control machine
  ansible.builtin.command: paddock cluster list
  environment:
    PATH: /usr/local/bin:/usr/bin:/bin
  delegate_to: "{{ groups.paddock_controls[0] }}"
  register: paddock_list
  until: paddock_list.rc == 0
  retries: "{{ paddock_health_tries }}"
  delay: 5
  changed_when: false
