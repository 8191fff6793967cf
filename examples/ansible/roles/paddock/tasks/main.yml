- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Look for the machine's settings
  ansible.builtin.stat:
    path: /var/lib/paddock/node/node.conf
  register: paddock_own

- name: Enter the cluster
  ansible.builtin.include_tasks: enter.yml
  when: not paddock_own.stat.exists

- name: Restart and change
  ansible.builtin.import_tasks: change.yml
