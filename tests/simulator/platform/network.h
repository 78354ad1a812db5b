/* network.h: a DSDN network in the simulator: its genesis, daemons and users, set up as the manual describes. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_NETWORK_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_NETWORK_H

#include "client/dsdn.h"
#include "products/network/coordinator/service.h"
#include "products/network/gateway/gateway.h"
#include "services/host/host.h"
#include "products/network/node/node.h"
#include "products/network/validator/validator.h"
#include "tests/simulator/platform/simulator.h"

#define TOKEN        UINT64_C(100000000)
#define NODE_STAKE   (600 * TOKEN) /* the minimum is 500 */
#define QUORUM_STAKE (60000 * TOKEN) /* the minimum is 50,000 */
#define GENESIS_FILE "genesis.json"

enum { VALIDATORS_MAX = 8, REPORTERS_MAX = 100, COMMITTEE_MAX = 8, USERS_MAX = 32, NODES_MAX = 160, DAEMONS_MAX = 200 };
enum { PLAN_PARAMETERS_CAP = 2048 };

enum daemon_kind { DAEMON_COORDINATOR, DAEMON_VALIDATOR, DAEMON_NODE, DAEMON_GATEWAY };

/* One program on a machine of its own. */
struct daemon { /* NOLINT(bugprone-tagged-union-member-count): `host` is what all the options begin with */
    enum daemon_kind kind;
    struct machine *machine;
    struct process *process; /* the newest; NULL before the first start */
    /* The defaults of the program; they may be changed while it does not run. */
    union {
        struct host_options host;
        struct coordinator_options coordinator;
        struct validator_options validator;
        struct node_options node;
        struct gateway_options gateway;
    } options;
    struct dsdn_sign_key key; /* all but gateways */
    char id[65];              /* the public key in hex */
    char data[40], key_file[48], share_file[48], committee_file[48];
    char address[24]; /* of its RPC port */
    char url[32];     /* of its HTTP port */
    char zone[16];
};

/* Somebody who runs `dsdn` on a machine of their own, whose directory is the home. */
struct user {
    struct machine *machine;
    struct dsdn_sign_key key;
    struct dsdn_options options;
};

#define NETWORK_MASTER_KEY "coordinator/reading.key"
#define NETWORK_HOST_KEY   "coordinator/host-reading.key"
#define NETWORK_TOKEN      "coordinator/api.token"

struct network_plan {
    uint32_t validators; /* members of the quorum */
    bool staked_quorum;  /* each of them has QUORUM_STAKE, and so reports under a profile */
    uint32_t reporters;  /* further validators, which have 50,000 tokens staked and none to spend, and are in no set */
    bool emergency;      /* one more validator is the emergency store */
    uint32_t users;      /* each has a million tokens */
    uint32_t nodes;      /* for network_start */
    bool gateway;
    bool peers;             /* set by hosts_create (hosts.h) */
    bool staked;            /* the members of the committee have the stake and the tokens that rotation needs */
    bool recovery;          /* the genesis is written without --no-recovery */
    uint32_t founders;      /* the first users are the founders; 0: the default */
    uint32_t committee;     /* coordinators that share the sequencer's key; 0: a single sequencer */
    uint32_t version;       /* major protocol version; 0: the newest */
    uint32_t keep_log_days; /* of nodes and the gateway; 0: the default */
    const struct dsdn_catalogue *ledger; /* as with --catalogue: coordinators run a ledger, whose users have no tokens */
    bool is_private;                     /* that ledger; its hosts have the key and the token that `init` wrote */
    uint64_t early_ms;                   /* the run starts so long before SIM_EPOCH_MS, which is a midnight */
    const char *profile; /* of the genesis; from version 4 on.  The operator gets the tokens that are left */
    const char *parameters; /* "name=value name=value"; NULL: those of mainnet */
};

struct network {
    struct network_plan plan;
    uint8_t genesis[32], ns[DSDN_NAMESPACE_LEN];
    struct daemon *coordinator, *gateway, *emergency;
    struct daemon *validators[VALIDATORS_MAX], *reporters[REPORTERS_MAX], *nodes[NODES_MAX];
    struct daemon *members[COMMITTEE_MAX]; /* the first is `coordinator` */
    struct daemon *daemons[DAEMONS_MAX]; /* all of them */
    uint32_t node_cnt, daemon_cnt;
    struct user *users[USERS_MAX];
    struct user *operator; /* of all nodes */
    char fallback[400];    /* the fallback layers, as --fallback takes them */
    char coordinators[COMMITTEE_MAX * 32]; /* the URLs of all members, after network_make_hosts */
};
extern struct network network;

/* network_create calls sim_begin and writes keys and the genesis; nothing runs yet.  network_start starts all daemons, adds
 * the nodes and waits until every daemon is live and every node is on the ring.  network_end checks the roots and calls sim_end. */
void network_create(uint64_t seed, struct network_plan plan);
void network_start(void);
void network_end(void);

/* Before network_start, makes each member of the committee a host: validators[i] gets the key of members[i], and these are the
 * fallback quorum.  Users know all hosts.  The plan must have no other validators. */
void network_make_hosts(void);

/* Runs until all running daemons have applied the same batch, checks that their state roots are equal, and returns the
 * number of batches.  `root` may be NULL. */
uint64_t network_check_roots(uint8_t root[32]);

/* No node is waiting for its ring positions. */
bool network_is_placed(void);

/* The major version of the newest protocol. */
uint32_t newest_version(void);
/* The protocol that a plan's `version` stands for. */
uint64_t protocol_of(uint32_t version);
/* The only founder, a single sequencer, schedules a protocol by forced inclusion.  `s` gives its nonce. */
void network_schedule_upgrade(const struct dsdn_state *s, uint64_t protocol, uint64_t height);
/* The same for version 1 of any short event. */
void network_force_event(const struct dsdn_state *s, uint32_t event, const void *fields);
/* Schedules the newest protocol, and waits until the coordinator has activated it. */
void network_upgrade(void);

/* ---- daemons ---- */

/* A further daemon with a new key, which is not started.  A node gets its store. */
struct daemon *daemon_new(enum daemon_kind kind, const char *name);
void daemon_start(struct daemon *d);
void daemon_kill(struct daemon *d);
/* Sends SIGTERM, waits, and checks that it returns 0 and has freed its memory. */
void daemon_stop(struct daemon *d);
/* Gives its machine a new IP address, and updates `address` and `url`. */
void daemon_renumber(struct daemon *d);

bool daemon_running(const struct daemon *d);
bool daemon_live(const struct daemon *d);
/* These are NULL or 0 unless it runs and has opened its log.  Pointers are valid until time passes. */
struct host *daemon_host(const struct daemon *d);
const struct dsdn_state *daemon_state(const struct daemon *d);
struct dsdn_follow_status daemon_log(const struct daemon *d);

/* ---- users ---- */

typedef int user_action(struct dsdn *client, void *argument, struct dsdn_error *error);

/* Each starts a process that opens the client library, calls the action and closes it.  user_run waits for its end. */
struct process *user_start(struct user *u, user_action *action, void *argument);
int user_run(struct user *u, user_action *action, void *argument, struct dsdn_error *error);

/* The content of a file is a function of `seed`. */
struct test_file {
    char name[32];
    uint64_t seed, size;
    bool is_public;
    bool in_bucket;        /* it is a key of the user's private bucket, and not a single file */
    uint32_t copies, days; /* 0: the default */
    uint32_t data, parity; /* an erasure code; 0: none */
    uint8_t object[32];    /* set by action_put */
};
int test_file_read(void *file, uint64_t offset, void *bytes, size_t len);
bool test_file_matches(const struct test_file *f, uint64_t offset, const uint8_t *bytes, size_t len);

/* The argument is a struct test_file.  action_get fails the run if it receives other bytes. */
user_action action_put, action_get, action_delete;
/* Fails unless every holder of a single file proves its copy. */
user_action action_verify;
/* The argument is the struct daemon of a node.  action_register also deposits the stake; action_update submits its present
 * address and zone. */
user_action action_register, action_update, action_retire;

/* Creates a node in one of six zones and starts it; it is not registered. */
struct daemon *node_new(void);
/* The same with a chosen key. */
struct daemon *node_with_key(const struct dsdn_sign_key *key);
/* node_new, and action_register by the operator. */
struct daemon *node_add(void);
/* Kills a node and gives it an empty chunk store, as after the replacement of that disk.  It is not started. */
void node_empty_disk(struct daemon *d);

/* ---- HTTP ---- */

struct response {
    long status;      /* 0: none arrived */
    const char *body; /* with a zero byte after it; valid until the next request */
    size_t len;
};

/* These wait for the response, for a minute at most. */
struct response http_get(struct machine *from, const struct daemon *to, const char *target);
struct response http_get_with(struct machine *from, const struct daemon *to, const char *target, const char *header_line);
struct response http_post(struct machine *from, const struct daemon *to, const char *target, struct dsdn_view body);

#endif
