---
# Gives a machine its package and its settings, and starts or restarts its service.

- name: Install the package
  when: machine.package != sums.package
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ packages[0] }}"
        dest: /var/cache/dsdn.deb
        mode: "0644"

    # The module apt would leave out another build of the same version.  Like it, this refuses an older version.
    - name: Install it with apt
      ansible.builtin.shell: | # noqa: command-instead-of-module
        set -e
        rm -f /var/cache/dsdn.installed
        apt-get -q update
        apt-get -q -y -o DPkg::Lock::Timeout=600 install --reinstall --no-install-recommends /var/cache/dsdn.deb
        [ -x /usr/sbin/nft ] || apt-get -q -y install --no-install-recommends nftables
        echo "{{ sums.package }} $(dpkg-query -W -f '${Version}' dsdn)" >/var/cache/dsdn.installed
        rm /var/cache/dsdn.deb
      environment:
        DEBIAN_FRONTEND: noninteractive
      changed_when: true

- name: Write the settings
  ansible.builtin.blockinfile:
    path: /etc/systemd/system/{{ service }}.service.d/playbook.conf
    block: "{{ lookup('template', 'service.conf.j2') }}Environment=PLAYBOOK_STAMP={{ stamp }}"
    create: true
    mode: "0644"

# Other lines of this file are the operator's, and override the settings above.
- name: Say how the machine joins
  ansible.builtin.blockinfile:
    path: /etc/dsdn/{{ role }}.env
    block: |
      DSDN_JOIN={{ lookup('file', invitation_file if role == 'host' else ticket_file).split()[-1] }}
      {% if role == 'node' %}
      DSDN_NODE_INVITATION={{ lookup('file', invitation_file).split()[-1] }}
      {% endif %}
    create: true
    mode: "0600"
  diff: false
  when: not machine.has_joined or is_invited | default(false)

# A host's first start lasts until the network has taken it in.
- name: Start the service
  ansible.builtin.systemd:
    name: "{{ service }}"
    state: restarted
    enabled: true
    daemon_reload: true
    no_block: "{{ not machine.has_joined }}"

- name: Note the restart
  ansible.builtin.set_fact:
    is_restarted: true
