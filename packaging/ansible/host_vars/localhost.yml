---
# The owner's own machine.  Ansible gives it the variables of the group `all`, which are meant for the servers, and a variable beats a
# task's `become: false`.  So this overrides each one of settings.yml that a local task would read.
ansible_connection: local
ansible_python_interpreter: "{{ ansible_playbook_python }}"
ansible_become: false
ansible_become_method: sudo
ansible_password: ""
ansible_ssh_pass: ""
ansible_become_password: ""
ansible_become_pass: ""
