# The Debian package or the portable archive, on the machine that runs Ansible.
paddock_package: "{{ undef(hint='set paddock_package to a .deb or a .tar.gz file') }}"
# both, control or worker. It is fixed once the machine has joined.
paddock_role: "{{ 'both' if inventory_hostname in groups.paddock_controls else 'worker' }}"
# The machine's address in the cluster. Without one, Paddock chooses it.
paddock_address: ""
# Settings such as "dns.ttl=10". A setting that you remove from the list stays on the machine.
paddock_settings: []
# This file on the machine that runs Ansible gets the first password of the user admin.
paddock_password_file: admin.password
# How long the cluster may take to become healthy, in tries of five seconds.
paddock_health_tries: 60
