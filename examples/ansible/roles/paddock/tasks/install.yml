- name: Make a directory for the package
  ansible.builtin.file:
    path: /var/cache/paddock
    state: directory
    mode: "755"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ paddock_package }}"
    dest: /var/cache/paddock/package.{{ 'deb' if paddock_package.endswith('.deb') else 'tar.gz' }}
    mode: "644"
  register: paddock_copy

- name: Install the Debian package
  ansible.builtin.apt:
    deb: "{{ paddock_copy.dest }}"
    install_recommends: true
  when: paddock_package.endswith('.deb')

- name: Install the archive
  ansible.builtin.shell: |
    set -eu
    cd /var/cache/paddock
    rm -rf unpacked installed-* && mkdir unpacked
    tar -C unpacked --strip-components=1 -xf package.tar.gz
    unpacked/install
    rm -r unpacked && touch installed-{{ paddock_copy.checksum }}
  args:
    creates: /var/cache/paddock/installed-{{ paddock_copy.checksum }}
  when: not paddock_package.endswith('.deb')

- name: Install HAProxy for the load balancer
  ansible.builtin.package:
    name: haproxy
  when: paddock_role != 'control' and 'run.lb=false' not in paddock_settings

- name: Note the program's path
  ansible.builtin.set_fact:
    paddock_program: /usr{{ '' if paddock_package.endswith('.deb') else '/local' }}/bin/paddock
