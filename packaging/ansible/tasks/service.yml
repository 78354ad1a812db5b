---
# Gives a machine its package and its settings, and starts or restarts its service.

- name: Install the package
  ansible.builtin.import_tasks: package.yml

# Of two lines for one variable the later counts, so the operator's own lines override these.
- name: Write the settings
  ansible.builtin.blockinfile:
    path: /etc/dsdn/{{ role }}.env
    marker: "# {mark} of the playbook's settings; put your own below"
    block: "{{ lookup('template', 'service.env.j2') }}"
    insertbefore: BOF
    create: true
    mode: "0600"

# A host whose operator has named another Celestia node keeps that node's token.  The drop-in replaces that of release 0.5.0 as a whole.
- name: Give a host its light node's token, and write the drop-in
  ansible.builtin.shell:
    cmd: |
      set -e
      {% if role == 'host' %}
      if [ "$(sed -n 's/^DSDN_DA=//p' /etc/dsdn/host.env | tail -n 1)" = {{ light_node_url }} ]; then
          install -m 600 /var/lib/dsdn-celestia/token.write /etc/dsdn/token
      fi
      {% endif %}
      mkdir -p /etc/systemd/system/{{ service }}.service.d
      cat >/etc/systemd/system/{{ service }}.service.d/playbook.conf
    stdin: "{{ lookup('template', 'service.conf.j2') }}Environment=PLAYBOOK_STAMP={{ stamp }}"
  changed_when: true

- name: Prepare a node for images
  ansible.builtin.include_tasks: images.yml
  when: role == 'node'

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
  no_log: true # or the machine's journal would get the invitation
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
