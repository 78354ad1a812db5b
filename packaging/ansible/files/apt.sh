# shellcheck shell=sh
# apt for the playbook's scripts.  A new server often runs apt by itself for some minutes, so these wait for it.

# DPkg::Lock::Timeout covers neither the lock of the lists nor that of the downloads.
patient_apt() {
    tries=0
    until said=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=600 "$@" 2>&1 </dev/null); do
        case $((tries += 1)):$said in
        300:*) ;;
        *"Could not get lock"*) sleep 2 && continue ;;
        esac
        echo "$said" >&2
        return 1
    done
}
update_lists() { patient_apt update; }
install_packages() { patient_apt install --no-install-recommends "$@"; }
