/* roster.h: the file that names the members of a committee: what their key ceremony came to, and where they
 * are.
 *
 *     {"threshold": 2, "group_public": HEX, "tss_transcript": HEX,
 *      "members": [{"coordinator_id": HEX, "share_public": HEX, "share_index": 1, "address": "HOST:PORT"},
 * ...]}
 *
 * All of it but the addresses goes into the genesis; these may be changed in the file. */
#ifndef DSDN_NETWORK_COORDINATOR_ROSTER_H
#define DSDN_NETWORK_COORDINATOR_ROSTER_H

#include "sinks/committee/members.h"

#include "log/error.h"

#define ROSTER_ADDRESS 256u

struct roster {
    struct dsdn_members members;
    uint8_t transcript[32];
    char addresses[DSDN_FROST_MEMBERS_MAX][ROSTER_ADDRESS]; /* HOST:PORT, by place */
};

/* roster_add reads "KEY@HOST:PORT" and puts it at its place: keys ascend, and number the members. */
bool roster_add(struct roster *r, const char *text);

/* USAGE or MALFORMED says what is wrong with the file; EXISTS when one is there already. */
int roster_read(const char *path, struct roster *r, struct dsdn_error *error);
int roster_write(const char *path, const struct roster *r, struct dsdn_error *error);

/* roster_address is that of the member with this key; NULL: it is not in the file. */
const char *roster_address(const struct roster *r, const uint8_t key[32]);

#endif
