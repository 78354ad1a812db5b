#include "services/host/p2p/networks.h"

#include "adapters/p2p/discovery.h"
#include "services/host/p2p/multiaddr.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { SEARCH_CAP = 3 * CONFIG_PATH_CAP, KNOWN_CAP = 160 };

static const char suffix[] = ".toml";

static bool is_name(const char *text, size_t len)
{
    return len && len < NETWORK_NAME_CAP && strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") == len;
}

/* Directories, separated by colons.  The installation is found from the program, so that it can be moved. */
static void search_path(char out[SEARCH_CAP])
{
    char program[CONFIG_PATH_CAP] = "";
    const char *own = secure_getenv("DSDN_NETWORKS");
    char *slash = readlink("/proc/self/exe", program, sizeof program - 1) > 0 ? strrchr(program, '/') : NULL;
    if (slash) *slash = 0;
    (void)snprintf(out, SEARCH_CAP, "%.4096s:/etc/dsdn/networks:%s%s", own ? own : "", program, slash ? "/../share/dsdn/networks" : "");
}

static void list_names(const char *dir, char known[KNOWN_CAP])
{
    struct dirent **entries;
    int cnt = scandir(dir, &entries, NULL, alphasort);
    for (int i = 0; i < cnt; i++) {
        const char *name = entries[i]->d_name;
        size_t len = strcspn(name, "."), used = strlen(known);
        if (is_name(name, len) && strcmp(name + len, suffix) == 0)
            (void)snprintf(known + used, KNOWN_CAP - used, "%s%.*s", used ? ", " : "", (int)len, name);
        free(entries[i]);
    }
    if (cnt >= 0) free(entries);
}

static int load(const char *path, struct config *network, struct dsdn_error *error)
{
    int rc = config_load(path, CONFIG_NETWORK, network, error);
    if (!rc && dsdn_zero32(network->genesis)) return dsdn_fail(error, DSDN_E_USAGE, "%s has no genesis in the table [network]", path);
    return rc;
}

int networks_find(const char *name, struct config *network, struct dsdn_error *error)
{
    char dirs[SEARCH_CAP], path[SEARCH_CAP + NETWORK_NAME_CAP + sizeof suffix], known[KNOWN_CAP] = "", *rest;
    search_path(dirs);
    for (char *dir = strtok_r(dirs, ":", &rest); dir; dir = strtok_r(NULL, ":", &rest)) {
        (void)snprintf(path, sizeof path, "%s/%.64s%s", dir, name, suffix);
        if (is_name(name, strlen(name)) && access(path, F_OK) == 0) return load(path, network, error);
        list_names(dir, known);
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "unknown network \"%.64s\": %s%s", name,
                     *known ? "the known ones are " : "none is installed or in DSDN_NETWORKS", known);
}

static int read_name(const char *name, struct config *network, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = networks_find(name, network, &why);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, DSDN_E_USAGE, "%s. --join also takes a ticket, or a peer as HOST:PORT", why.message);
    if (rc && error) *error = why;
    return rc;
}

static int read_ticket(const char *text, struct config *network, struct dsdn_error *error)
{
    struct ticket t;
    int rc = ticket_parse(text, &t, error);
    if (rc) return rc;
    memcpy(network->genesis, t.genesis, 32);
    network->header = t.header;
    network->checkpoint = t.checkpoint;
    network->signers = t.signers;
    for (uint32_t i = 0; i < t.peer_cnt; i++) {
        char key[65], entry[sizeof key + TICKET_ADDRESS_CAP];
        dsdn_hex_encode(t.peers[i].key, 32, key);
        (void)snprintf(entry, sizeof entry, "%s@%s", key, t.peers[i].address);
        struct peer_name name; /* it may move to a host with another key, so it is a seed too */
        const bool is_named = !peer_name_parse(entry, &name, NULL) && !name.numeric;
        if (!config_list_add(&network->static_peers, entry) || (is_named && !config_list_add(&network->dns_seeds, t.peers[i].address)))
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    }
    return DSDN_OK;
}

int networks_read_join(const char *text, struct config *network, struct dsdn_error *error)
{
    struct peer_name peer;
    if (*text == '/' && strstr(text, "/tcp/")) return multiaddr_add_peer(&network->static_peers, text, error);
    if (ticket_is_meant(text)) return read_ticket(text, network, error);
    if (is_name(text, strlen(text)) && strcmp(text, "localhost") != 0) return read_name(text, network, error);
    if (peer_name_parse(text, &peer, NULL))
        return dsdn_fail(error, DSDN_E_USAGE, "--join expects a ticket, the name of a network, or a peer as HOST[:PORT], not \"%.100s\"", text);
    return config_list_add(&network->static_peers, text) ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}
