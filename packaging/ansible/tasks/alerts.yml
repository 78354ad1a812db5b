---
# Prometheus and Alertmanager listen only on loopback, because neither asks for a password.

- name: Install Prometheus and Alertmanager, without starting them
  ansible.builtin.apt:
    name: [prometheus, prometheus-alertmanager]
    install_recommends: false
    policy_rc_d: 101
    lock_timeout: 600

- name: Write their configurations
  ansible.builtin.template:
    src: "{{ item.name }}.yml.j2"
    dest: /etc/prometheus/{{ item.name }}.yml
    validate: "{{ item.check }} %s"
    group: prometheus
    mode: "0640"
  diff: false
  loop:
    - {name: prometheus, check: promtool check config}
    - {name: alertmanager, check: amtool check-config}

- name: Write their options
  ansible.builtin.copy:
    content: |
      ARGS="{{ item.options }}"
      PLAYBOOK_STAMP={{ alerts_stamp }}
    dest: /etc/default/{{ item.name }}
    mode: "0644"
  loop:
    - {name: prometheus, options: "--web.listen-address=127.0.0.1:9090 --storage.tsdb.retention.time=30d"}
    - {name: prometheus-alertmanager, options: "--web.listen-address=127.0.0.1:9093 --cluster.listen-address="}

- name: Start them
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: restarted
    enabled: true
  loop: [prometheus-alertmanager, prometheus]
