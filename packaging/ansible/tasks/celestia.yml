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

- name: Install the package, which has its unit
  ansible.builtin.include_tasks: package.yml
  when: not machine.has_celestia_unit

- name: Write its settings
  ansible.builtin.blockinfile:
    path: /etc/dsdn/celestia.env
    marker: "# {mark} of the playbook's settings; put your own below"
    block: "{{ lookup('template', 'celestia.env.j2') }}PLAYBOOK_STAMP={{ celestia_stamp }}"
    insertbefore: BOF
    create: true
    mode: "0600"

- name: Let the node of a new network skip the sync of old headers
  ansible.builtin.lineinfile:
    path: /etc/dsdn/celestia.env
    line: DSDN_CELESTIA_SKIP_SYNC=1200 # a genesis measures the block time over the last thousand
  when: genesis_file is not exists

- name: Remove the unit that the playbook of release 0.5.0 wrote
  ansible.builtin.shell: | # noqa: command-instead-of-module
    set -e
    [ -e /usr/lib/systemd/system/dsdn-celestia.service ] || { echo "the package is older than the playbook" >&2 && exit 1; }
    systemctl disable dsdn-celestia
    rm /etc/systemd/system/dsdn-celestia.service
  when: machine.has_old_celestia_unit
  changed_when: true

- name: Start it
  ansible.builtin.systemd:
    name: dsdn-celestia
    state: restarted
    enabled: true
    daemon_reload: true
