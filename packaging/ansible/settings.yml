---
# Every variable that an inventory may set.  check.yml refuses all others, except secrets whose names begin with vault_.
# Tasks read dsdn_NAME as settings.NAME, which has its default and its plain form.
#
#   type     one of TYPES in python/dsdn_inventory.py
#   of       the groups on which it has an effect; without this, it has one value for the network, and belongs under `all`
#   default  a dsdn_ setting without one is required

dsdn_network: {type: word}
dsdn_profile: {type: word}
dsdn_founders: {type: founders}
dsdn_create_options: {type: options, default: ""}
dsdn_alert_receiver: {type: receiver}
dsdn_celestia_network: {type: word}
dsdn_celestia_endpoints: {type: endpoints, of: [validators, spare], default: []}
dsdn_celestia_options: {type: options, of: [validators, spare], default: ""}
dsdn_options: {type: options, of: &servers [validators, spare, nodes, gateways], default: ""}
dsdn_images: {type: flag, of: [nodes], default: true} # the node runs images, and sells a slot for them
dsdn_patience: {type: number, of: *servers, default: 600} # the seconds that a machine may take to answer, or to get ready
dsdn_close: {type: word, default: ""} # the name of the network that close.yml may end
dsdn_force: {type: flag, default: false} # changes machines although some are not ready

# How Ansible logs in.  host_vars/localhost.yml keeps these from the owner's own machine.
ansible_host: &login {type: text, of: *servers}
ansible_user: *login
ansible_port: {type: number, of: *servers}
ansible_connection: {type: ssh, of: *servers}
ansible_python_interpreter: {type: python, of: *servers}
ansible_private_key_file: *login
ansible_ssh_private_key_file: *login
ansible_ssh_common_args: *login
ansible_become: {type: flag, of: *servers}
ansible_become_method: *login
ansible_become_user: {type: root, of: *servers}
ansible_password: &password {type: password, of: *servers}
ansible_ssh_pass: *password
ansible_become_password: *password
ansible_become_pass: *password
