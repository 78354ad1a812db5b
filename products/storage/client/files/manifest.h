/* manifest.h: manifests and targets of the blocklist, as users type them (docs/reference/blocked-content.md). */
#ifndef DSDN_CLIENT_MANIFEST_H
#define DSDN_CLIENT_MANIFEST_H

#include "client/agent.h"
#include "roles/blocklist/queries.h"

struct client_target {
    uint8_t entry[32];
    uint8_t hash[32]; /* unless it is a host */
    char host[254];   /* in lower case; empty if it is a hash */
};

/* client_target_parse reads a hash, the label of a site, or a host name with a dot. */
int client_target_parse(const char *text, struct client_target *target, struct dsdn_error *error);

/* client_set_add inserts into an ascending list of `cnt` hashes with room for one more, and returns the new count. */
uint32_t client_set_add(uint8_t (*set)[32], uint32_t cnt, const uint8_t hash[32]);

/* client_block_report writes the members of the answer about a target into an open object, and returns its status. */
const char *client_block_report(const struct dsdn_state *s, const char *text, const struct client_target *target, struct dsdn_text *json);

struct client_manifest {
    struct dsdn_ev_manifest_declared event; /* points into this struct and to the name */
    uint8_t hashes[DSDN_MANIFEST_HASHES_MAX + 1][32];
    char endpoint[DSDN_MANIFEST_ENDPOINT_MAX + 1];
};

/* client_manifest_parse reads NAME TARGET...  It fails with USAGE for whatever the log would refuse as malformed. */
int client_manifest_parse(const char *const *words, uint32_t cnt, struct client_manifest *m, struct dsdn_error *error);

/* client_manifest_declare submits it and waits.  *row is valid until the client's next turn. */
int client_manifest_declare(struct dsdn *a, const struct client_manifest *m, const struct dsdn_row_manifest **row, struct dsdn_error *error);

#endif
