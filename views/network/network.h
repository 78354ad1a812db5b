/* network.h: the view of a whole network: its members according to the log, what each says of itself, and the totals.
 *
 *     network_view_open(&v, state, NULL, now_ms, &error);
 *     network_view_read(&v, member, document);  or  network_member_set(member, ...); for each one that is expected
 *     network_view_total(&v, state, &error);
 *     report_network(report, &v); */
#ifndef DSDN_VIEWS_NETWORK_NETWORK_H
#define DSDN_VIEWS_NETWORK_NETWORK_H

#include "views/network/abilities.h"
#include "views/network/margins.h"
#include "views/network/network_node.h"
#include "views/reports/report.h"

#define NETWORK_UNKNOWN ABILITY_UNKNOWN /* any figure below */

enum { NETWORK_NAME_LEN = 17, NETWORK_LACK_LEN = 96, NETWORK_PLANS_MAX = 32, NETWORK_RUNWAY_LOW_S = 7 * 86400 };

enum member_role { MEMBER_COORDINATOR, MEMBER_VALIDATOR, MEMBER_SPARE, MEMBER_NODE, MEMBER_ROLES };
enum member_health { HEALTH_UNKNOWN, HEALTH_SILENT, HEALTH_NOT_READY, HEALTH_READY, HEALTH_KINDS };

/* All strings are safe to print. */
struct network_member {
    uint8_t key[32];
    enum member_role role;
    bool expected; /* the network relies on it; the others are only listed */
    bool answered;
    enum member_health health;
    char code[32], message[240], version[24], address[128];
    uint64_t protocol;  /* the newest major version that it can run */
    uint64_t contact_s; /* time since its last sign of life */

    char zone[REPORT_NAME_LEN], label[REPORT_NAME_LEN]; /* of a node */
    const char *status;
    uint8_t operator[32];
    bool is_new; /* it waits for its position on the ring */
    uint64_t capacity_bytes, used_bytes, room_bytes, wanted;
    uint64_t only_copies; /* chunks that cannot be read without it */

    struct abilities able;       /* of all but nodes */
    bool duties[DSDN_ABILITIES]; /* what the log expects of its key */
    bool is_jailed;
    uint64_t jail_in_ms; /* DSDN_NEVER_JAILED unless it is absent or misses reports */
};

struct network_view {
    uint8_t genesis[32];
    struct network_member *members; /* by role, then by key */
    uint32_t cnt;
    bool is_whole;   /* it is not limited to one node */
    bool is_current; /* the state is the newest; set by the caller, */
    bool is_devnet;  /* as are these two */
    bool is_in_fallback;

    uint32_t health[MEMBER_ROLES][HEALTH_KINDS]; /* of the expected members */
    uint64_t capacity_bytes, used_bytes, free_bytes;
    uint64_t repairs, repair_bytes; /* chunks that lack live replicas in the log, and the size of those replicas */
    uint64_t at_risk;               /* other chunks with a replica on a node that is silent or not ready */
    uint64_t unavailable;           /* chunks that can be neither read nor decoded without silent nodes */
    struct dsdn_margins margins;
    struct planned_change {
        uint64_t height, time_ms; /* of scheduled changes; the latest time at which a coordinator first expected it */
    } plans[NETWORK_PLANS_MAX];
    uint32_t plan_cnt;
    bool has_drifted; /* with the block time; set by the caller */
};

/* ---- network.c ---- */

/* network_name writes the first 16 digits of a key, and returns `out`. */
const char *network_name(const uint8_t key[32], char out[NETWORK_NAME_LEN]);
const char *network_role_name(enum member_role role);

/* node: only that one; NULL: all members.  Close it after a failure too. */
int network_view_open(struct network_view *v, const struct dsdn_state *s, const uint8_t *node, uint64_t now_ms, struct dsdn_error *error);
void network_view_close(struct network_view *v);
/* NULL: there is none. */
struct network_member *network_view_find(const struct network_view *v, enum member_role role, const uint8_t key[32]);

/* network_view_total is called once.  NO_MEMORY. */
int network_view_total(struct network_view *v, const struct dsdn_state *s, struct dsdn_error *error);
/* network_view_judge fails with INCOMPLETE, and lists the reasons, unless everything is known to be well. */
int network_view_judge(const struct network_view *v, struct dsdn_error *error);

/* ---- network_hosts.c ---- */

/* What the host with this key says, in any of its roles.  One that is silent can do nothing. */
enum dsdn_presence network_view_can(const struct network_view *v, const uint8_t key[32], enum dsdn_ability ability);
struct dsdn_observer network_view_observer(const struct network_view *v);
/* The one member that stands for all roles of a host; NULL: there is none. */
const struct network_member *network_view_host(const struct network_view *v, const uint8_t key[32]);

/* A part of network_view_total, which the two functions below need. */
void network_host_total(const struct network_view *v, const struct dsdn_state *s, struct network_member *m);
/* What follows "it" in a message if the host has this duty and says that it cannot do it; otherwise NULL. */
const char *network_host_lack(const struct network_member *m, enum dsdn_ability ability, char out[NETWORK_LACK_LEN]);
/* Fails with INCOMPLETE and the first reason unless that host does all its duties.  key NULL: all hosts but spares must, and only
 * governance may lack a margin. */
int network_view_protected(const struct network_view *v, const uint8_t *key, struct dsdn_error *error);

/* ---- network_vitals.c ---- */

/* network_view_read takes a member's answer, whatever its bytes are.  m NULL: it is from a coordinator's URL, and names its key. */
void network_view_read(struct network_view *v, struct network_member *m, struct dsdn_view document);
void network_member_set(struct network_member *m, enum member_health health, const char *message);

/* ---- report_network.c ---- */

void report_network(const struct report *r, const struct network_view *v);
/* report_member_health is the line and the JSON member "health" of `dsdn why`. */
void report_member_health(const struct report *r, const struct network_member *m);

#endif
