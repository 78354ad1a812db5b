/* world.h: a network under a fault plan (docs/contributing/simulator.md).
 *
 *     world_begin(&plan);     starts the daemons, the traffic and the checks
 *     world_play();           applies the faults of the plan, and requires progress; a directed scenario calls world_run instead
 *     world_end();            ends all faults, waits for recovery and checks the result */
#ifndef DSDN_TESTS_SIMULATOR_FAULTS_WORLD_H
#define DSDN_TESTS_SIMULATOR_FAULTS_WORLD_H

#include "tests/simulator/faults/plan.h"
#include "tests/simulator/platform/hosts.h"
#include "tests/simulator/scenario.h"

enum { MEMBERS = 3, BATCHES_MAX = 8192, TRANSFERS_MAX = 4096, UPLOADS_MAX = 4, SUBJECTS_MAX = 48 };
enum { TRANSFER_UNITS = 1000000, FAULT_KINDS_MAX = 64 };
enum { PROGRESS_MINUTES = 10 /* fallback begins after five */ };

/* The users of network.users, by what they do. */
enum { USER_POOL = 0, POOL_USERS = 3, USER_DIRECT = POOL_USERS, USER_STRAY, USER_FILES, USER_FORGER, USER_CNT };
/* A network of hosts has these too.  Each host has an author of its own, from USER_OF_HOST on. */
enum { USER_OF_HOST = USER_CNT, USER_LIGHT = USER_OF_HOST + SPARE + 1, USER_SPARE, HOST_USER_CNT };

/* A machine, as the supervisor and the checks see it. */
struct subject {
    struct daemon *daemon; /* NULL: the observer, or a user */

    /* The supervisor restarts a daemon that is not absent at start_ms. */
    bool absent;
    uint64_t start_ms;
    uint64_t down_ms; /* after a kill that waits for machine->writes_left */
    bool loses_power;
    uint64_t switch_ms; /* when the operator may again ask it to enter or leave fallback */

    bool lies;     /* one bit of each response is flipped */
    bool outdated; /* its release knows only the protocol of the genesis */
    bool disk_failed; /* while its newest process ran, which may therefore exit */
    bool restored; /* it runs from a backup */

    /* What it has done over all its restarts. */
    uint64_t settled, settled_on_disk;
    uint64_t shown, shown_included; /* batches that it had applied while it served requests; of them, those on Celestia */
    uint64_t shown_height;          /* up to which it had read Celestia when `shown` last rose */
    uint64_t shown_durable;         /* the most batches that its disk has had */
    uint64_t retractions;           /* times that `shown` was rightly lowered */
    uint64_t rollbacks;             /* of the running process */
    uint64_t lock_lost_height;      /* Celestia's height when its signer lock was deleted; 0: never */
    uint8_t applied[BATCHES_MAX][32];
    struct {
        uint8_t hash[32];
        uint64_t origin;
    } signs[BATCHES_MAX];
    uint8_t vouched[BATCHES_MAX][32]; /* as a validator */
};

/* The progress of a fault that waits for an opportunity. */
struct attempt {
    struct dsdn_buffer batch; /* what it forged */
    uint64_t sequence, ms, height;
    uint8_t hash[32], node[32];
    uint32_t stage;
    bool invalid; /* nobody may apply the batch */
    bool begun, ended;
};

struct transfer {
    uint8_t recipient[32];
    bool acknowledged;
    const struct daemon *by; /* NULL: it was posted to Celestia, or sent to peers */
};

struct light_user {
    struct process *process;
    uint64_t next_ms;
    uint64_t most; /* that its balance can be, by what it has seen */
    bool pays;     /* in the newest process */
    bool has_paid, has_paid_and_read; /* since light_user_restart */
};

struct world {
    struct plan plan;
    uint64_t begun_ms;               /* the times of the plan count from here */
    struct daemon *sequencer;        /* where transactions go */
    struct daemon *twin, *successor; /* a copy of the coordinator; a coordinator with another key */
    struct process *takeover;
    struct subject *subjects[SUBJECTS_MAX]; /* by machine index */
    struct subject *observer_subject;
    struct attempt attempts[PLAN_FAULTS];
    uint32_t occurred; /* one bit for each occurrence */
    char coordinators[200];

    bool misused;           /* a key has signed what its honest owner would not */
    bool celestia_troubled; /* a fault has affected somebody's access to Celestia */
    bool disturbed;         /* a fault has begun that may delay uploads; a sick node must not */
    bool upgrades;          /* the log has to reach the newest protocol */
    bool manual;            /* the operator wants all coordinators in fallback */
    bool refuses;           /* Celestia takes no transaction of a coordinator */
    bool mended;            /* no further fault begins */
    uint32_t junk;          /* blobs of strangers in each block, at most */
    bool quiet;             /* users submit nothing more */

    uint8_t settled[BATCHES_MAX][32];
    uint64_t settled_cnt;
    struct transfer transfers[TRANSFERS_MAX];
    uint32_t transfer_cnt;
    struct upload {
        struct test_file file;
        struct process *process;
        uint64_t begun_ms, took_ms;
    } uploads[UPLOADS_MAX];
    uint32_t upload_cnt;
    uint64_t nonces[HOST_USER_CNT];
    struct light_user light;
};
extern struct world *world; /* NULL in scenarios that have none */

#define OCCURRED(name) (world->occurred |= 1u << OCCURS_##name)

/* For calls of the product that must succeed. */
extern struct dsdn_error failure;
#define MUST(call) SIM_CHECK(!(call), "%s: %s", #call, failure.message)

/* ---- world.c ---- */

/* `parameters` is added to those of the plan; may be NULL. */
void world_begin(const struct plan *plan, const char *parameters);
void world_run(uint64_t ms);
void world_play(void);
/* Returns a hash of the final state. */
uint64_t world_end(void);

#define WORLD_AWAIT(condition, timeout_ms)                                             \
    for (uint64_t world_begun_ = sim.now_ms; !(condition); world_run(SECOND / 4)) \
    SIM_CHECK(sim.now_ms - world_begun_ < (timeout_ms), "timed out waiting for %s", #condition)

struct subject *subject_of(const struct machine *m);
/* The supervisor starts it again after down_ms. */
void world_kill(struct daemon *d, uint64_t down_ms);
/* It takes part from now on, or no longer. */
void world_enter(struct daemon *d);
void world_leave(struct daemon *d);
/* Deletes the cache of Celestia blocks, so that the next start downloads them, at block_ms each. */
void world_slow_start(struct daemon *d, uint32_t block_ms);
/* Deletes its data directory, including the signer lock. */
void world_wipe(struct daemon *d);

/* ---- faults.c ---- */

uint32_t fault_kinds(void);
const char *fault_name(uint32_t kind);
enum fault_use {
    FAULT_MISUSES, /* in a plan in which keys may be misused */
    FAULT_HONEST,  /* in one without that */
    FAULT_PASSES,  /* in a storm, after which it must leave no harm */
    FAULT_STAYS
};
/* How often a generated plan of this shape uses it so, relative to the others. */
uint32_t fault_weight(uint32_t kind, const struct plan *p, enum fault_use use);
/* Begins, retries and ends the faults that are due. */
void faults_step(void);
void faults_mend(void);
/* Ends all faults but the one that stays. */
void faults_keep_lasting(void);
/* NULL: no fault stays, or it affects everybody alike. */
const struct daemon *faults_lasting_victim(void);

/* ---- progress.c ---- */

/* Fails unless all daemons that no fault affects apply new transfers within PROGRESS_MINUTES. */
void progress_check(void);

/* ---- operator.c ---- */

/* By forced inclusion, without waiting. */
void operator_give_power(void);
bool operator_has_given_power(void);
/* Asks each coordinator to enter or leave fallback, until it agrees with world->manual. */
void operator_step(void);

/* ---- light_user.c ---- */

void light_user_begin(void);
void light_user_step(void);
bool light_user_is_busy(void);
/* The user interrupts the running command, and begins with a payment. */
void light_user_restart(void);

/* ---- attacks.c: each is called until it returns true ---- */

typedef bool attack(struct attempt *a);
attack attack_rival, attack_censor, attack_frozen, attack_ahead, attack_back, attack_bad_bundle, attack_far, attack_signed_twice,
    attack_overflow, attack_late_certificate, attack_loser, attack_two_certificates, attack_flood, attack_hand_off, attack_upgrade,
    attack_challenge, attack_checkpoint;
void attack_junk(void);

/* ---- observer.c: a follower outside all processes, which reads only Celestia ---- */

void observer_open(void);
void observer_close(void);
/* Reads up to the newest block. */
struct dsdn_follow *observer_read(void);
const struct dsdn_state *observer_state(void);
struct dsdn_follow_status observer_log(void);

/* ---- forge.c ---- */

extern struct dsdn_batch_builder *builder;

/* Adds a transaction with one event to `builder`. */
void forge_transaction(const struct dsdn_sign_key *key, uint8_t kind, uint64_t nonce, uint32_t event, const void *fields);
void forge_event(uint32_t event, const void *fields);
/* The transactions in `builder`. */
struct dsdn_view forge_body(void);
/* Posts the one transaction in `builder` to Celestia. */
void forge_post_direct(void);

/* How a batch deviates from a valid competitor of the next one. */
struct forgery {
    enum { ORIGIN_NEWEST, ORIGIN_FROZEN, ORIGIN_BACK, ORIGIN_AHEAD } origin;
    bool censors;       /* it leaves out a forced-inclusion transaction */
    bool bad_signature; /* one transaction is signed for another network */
    void (*fill)(void); /* adds to `builder` */
};
/* Signs a batch with the sequencer's key.  False: there is no opportunity now. */
bool forge_batch(const struct forgery *how, struct attempt *out);
/* Signs the contents of `builder` under this header. */
void forge_sign(struct dsdn_header *header, struct attempt *out);
/* The batch with a certificate of two validators; valid until the next call. */
struct dsdn_view forge_certified(const struct attempt *a);

/* ---- traffic.c ---- */

void traffic_begin(void);
void traffic_step(void);
/* Submits a transfer to this coordinator, without waiting. */
void traffic_submit(uint32_t user, struct daemon *to);
/* The same, to a coordinator that is chosen at random. */
void traffic_submit_anywhere(void);
/* One that somebody else signs. */
struct transfer *traffic_new_transfer(void);
uint64_t traffic_received(const struct dsdn_state *s, const struct transfer *t);
/* In a process.  Returns the status, or 0 without a response.  `text` receives the body. */
long traffic_exchange(const struct daemon *to, const char *target, struct dsdn_view body, char *text, size_t cap);
/* Posts a transfer to Celestia. */
void traffic_post_direct(void);
/* Uploads a file, which may take five blocks longer than the first one did. */
attack traffic_timed_upload;
/* What the network still owes its users in this state; NULL: nothing. */
const char *traffic_owed(const struct dsdn_state *s);
/* Checks each transfer and reads each file. */
void traffic_check(void);

/* ---- invariants.c ---- */

void invariants_event(struct subject *s, struct dsdn_follow *follow, const struct dsdn_follow_event *e);
void invariants_post(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt, struct celestia_fate *fate);

#endif
