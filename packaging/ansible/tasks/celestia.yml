---
# Installs or updates a host's light node.

- name: Copy celestia-node
  ansible.builtin.copy:
    src: "{{ celestia_archives[0] }}"
    dest: /var/cache/celestia-node.tar.gz
    mode: "0644"

# The module unarchive would keep an old program that has the same date.
- name: Unpack it
  ansible.builtin.shell: | # noqa: command-instead-of-module
    set -e
    tar -xzOf /var/cache/celestia-node.tar.gz celestia >celestia.new
    chmod 755 celestia.new
    sync celestia.new
    mv celestia.new celestia
  args:
    chdir: /usr/local/bin
  changed_when: true

- name: Write its unit
  ansible.builtin.blockinfile:
    path: /etc/systemd/system/dsdn-celestia.service
    block: "{{ lookup('template', 'dsdn-celestia.service.j2') }}Environment=PLAYBOOK_STAMP={{ celestia_stamp }}"
    create: true
    mode: "0644"

- name: Start it
  ansible.builtin.systemd:
    name: dsdn-celestia
    state: restarted
    enabled: true
    daemon_reload: true
