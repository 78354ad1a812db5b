---
# What must hold before a host gets an invitation.

- name: Check that the wallet is this network's
  ansible.builtin.assert:
    that: not machine.has_joined or (wallet_home + '/genesis.json') is exists
    fail_msg: >-
      {{ inventory_hostname }} belongs to a network, but {{ wallet_home }} has none.
      Run the playbook where that network's wallet is, or name the wallet's home in DSDN_HOME.
    quiet: true

- name: Check that the wallet expects the host
  ansible.builtin.assert:
    that: is_opening or invitation_file is exists
    fail_msg: >-
      The wallet in {{ wallet_home }} already has a network, and {{ inventory_hostname }} is not in it.
      Start `dsdn-host add --spare {{ inventory_hostname }}` or `dsdn-host replace LOST {{ inventory_hostname }}` in another terminal,
      and run the playbook again while that waits.  For a new network, set DSDN_HOME to a new folder.
    quiet: true

- name: Check that the host can pay for batches
  ansible.builtin.assert:
    that: account.utia >= 1000000
    fail_msg: "{{ account.address }} has {{ account.utia / 1000000 }} TIA, and needs at least 1. Send it TIA, and run the playbook again."
    quiet: true
  when: not machine.has_joined and not is_forced
