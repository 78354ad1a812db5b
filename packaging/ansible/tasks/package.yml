---
# Installs DSDN's package, unless the machine has it.  That restarts no service.

- name: Install the package
  when: machine.package != sums.package
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ packages[0] }}"
        dest: /var/cache/dsdn.deb
        mode: "0644"

    # The module apt would leave out another build of the same version.  Like it, this refuses an older version.
    # The runbook's commands need curl and jq.
    - name: Install it with apt
      ansible.builtin.command:
        cmd: sh -es
        stdin: |
          {{ lookup('file', 'apt.sh') }}
          rm -f /var/cache/dsdn.installed
          update_lists
          install_packages --reinstall /var/cache/dsdn.deb
          [ -x /usr/sbin/nft ] && [ -x /usr/bin/curl ] && [ -x /usr/bin/jq ] || install_packages nftables curl jq
          echo "{{ sums.package }} $(dpkg-query -W -f '${Version}' dsdn)" >/var/cache/dsdn.installed
          rm /var/cache/dsdn.deb
      changed_when: true

    - name: Note the package
      ansible.builtin.set_fact:
        machine: "{{ machine | combine({'package': sums.package}) }}"
