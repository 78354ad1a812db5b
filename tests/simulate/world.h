/* world.h: a whole network in one thread, under virtual time.  Each station runs the objects that the
 * programs run (statemachine/follow.h, sinks/publish/, sinks/fallback/, services/host/fallback.h) on a disk
 * of its own; sockets, clocks, the way into a block and signatures (tests/support/stamp.h) are made here.  Each file
 * has its part below. */
#ifndef DSDN_TESTS_SIMULATE_WORLD_H
#define DSDN_TESTS_SIMULATE_WORLD_H

#include "net/clock.h"
#include "services/host/fallback.h"
#include "log/da.h"
#include "log/genesis.h"
#include "log/hash.h"
#include "roles/authority/authority.h"
#include "sinks/fallback/outage.h"
#include "sinks/fallback/witness.h"
#include "sinks/publish/publisher.h"
#include "tests/support/sim/sim.h"
#include "tests/simulate/disk.h"
#include "tests/simulate/plan.h"
#include "tests/simulate/seen.h"

enum {
    START = 100, /* height that the log begins at */
    BLOCK_MS = 6000,
    LAG = 20, /* origin_lag_max and fork_window, in heights */
    WINDOW = 6,
    AWAY_MS = 15000, /* without a new block */
    MEMBERS = 3,
    USERS = 6,
    BATCHES = 2048,
    UPLOADS = 6
};

/* Stations by number. */
enum {
    AUTHORITY = 0,
    VALIDATORS = 1,
    STORE = VALIDATORS + MEMBERS,
    TWIN, /* another operator with the authority's key and an old copy of its disk; comes and goes */
    HEIR, /* who takes over when that key is lost */
    OTHERS,
    OBSERVER = OTHERS,                              /* the first of the followers: forge.c */
    STATIONS = OTHERS + PLAN_FOLLOWERS + PLAN_NODES /* storage nodes come last */
};

/* What is on its way into a block: it outlives whoever sent it. */
struct submission {
    bool open;
    struct dsdn_buffer blobs[DSDN_OUTAGE_BATCHES];
    uint32_t cnt;
    uint64_t due;      /* height that is to include it; 0: none will */
    uint64_t height;   /* that did */
    uint64_t given_up; /* after which it is known to be lost */
};

struct station {
    uint32_t number;
    bool absent; /* it takes no part now */
    struct disk *disk, *backup; /* backup: the disk as it was once, if somebody kept it */
    bool put_back;              /* it goes on from that */
    const struct dsdn_sign_key *key; /* NULL: it signs nothing */
    bool layers;                     /* it follows fallback layers, too */

    /* what befalls it */
    bool cut_off;     /* cannot reach the primary */
    uint64_t late_ms; /* blocks reach it so much later */
    uint64_t hidden;  /* heights from this one on cannot be read; 0: all can */
    bool lies;        /* a byte of each answer is another one */
    bool old;         /* its program knows protocol version 1 only */
    int64_t clock;    /* how far its clock is off */
    bool power;       /* when the process dies the machine does */
    uint64_t down_ms; /* and it is started so much later */

    /* the process; follow is NULL while there is none */
    struct dsdn_follow *follow;
    struct dsdn_shelf *shelf;
    struct dsdn_signer_file *signer;
    struct dsdn_router router;
    struct fallback fallback;
    struct dsdn_witness *witness;
    struct dsdn_buffer answer;
    uint64_t newest, worked_ms; /* the newest block that it read, and when */
    bool unsynced;

    /* of an authority */
    struct dsdn_pool *pool;
    struct dsdn_authority *authority;
    struct dsdn_publisher *publisher;
    struct dsdn_publisher_once once;
    char *scratch;
    struct dsdn_outage outage;
    uint32_t refusals;  /* submissions in a row that got into no block */
    uint64_t away_from; /* height at which its batches began to go to a layer */
    struct submission submission;
    struct dsdn_buffer takeover; /* that it asks the quorum for */

    /* what it said over all its lives */
    struct keeper *keeper;  /* of a storage node: what is beside its log */
    uint64_t settled, kept; /* kept: on disk */
    uint8_t (*chain)[32];   /* BATCHES hashes */
};

struct block {
    struct dsdn_da_height header;
    struct dsdn_da_blob *blobs;
    uint32_t cnt, cap;
    uint64_t made_ms;
};

struct world {
    const struct plan *plan;
    struct sim *sim;
    struct dsdn_genesis genesis;
    struct dsdn_sign_key authority, heir, store, founder, stranger, keeper, member[MEMBERS], user[USERS],
        node[PLAN_NODES];
    struct dsdn_batch_builder *builder;
    struct station stations[STATIONS];
    uint32_t station_cnt;
    struct station *at_work; /* whoever reads the clock, or opens a layer */

    /* the primary: heights from START on */
    struct block *blocks;
    uint32_t block_cnt;
    bool halted;
    uint32_t junk;            /* blobs of strangers in a block, at most */
    struct dsdn_buffer *mail; /* what somebody posts, for the next block */
    uint32_t mail_cnt;

    uint32_t seat; /* the station that bundles go to */
    bool misused;  /* somebody signed what no honest one would: there may be evidence */

    struct upload {
        uint8_t content[32], root[32], bytes[100];
        uint32_t user, by; /* by: the station that accepted it */
    } uploads[UPLOADS];    /* chunks that somebody stores */
    uint32_t upload_cnt;
    uint64_t nonce[USERS], stranger_nonce;
    struct crime {
        struct dsdn_buffer batch;
        uint64_t sequence;
        uint8_t hash[32];
        uint64_t ms; /* when it began */
        uint8_t node[32];
        bool applied;      /* by anybody */
        bool attested;     /* two thirds of the quorum signed it */
        bool invalid;      /* somebody found it so */
    } crimes[PLAN_FAULTS]; /* what a fault of the plan forged */
    struct {
        uint32_t user, by; /* by: station; STATIONS: the primary */
        uint64_t nonce, ms;
    } accepted[BATCHES];
    uint32_t accepted_cnt;
    bool closed; /* nobody hands anything in any more ... */
    bool quiet;  /* ... and no batch is made */
    bool deaf;   /* the authority takes nothing from nodes */

    uint8_t settled[BATCHES][32]; /* what anybody found settled */
    uint64_t settled_cnt;
    uint8_t vouched[MEMBERS + 1][BATCHES][32]; /* what the quorum and the store signed */
    struct {
        uint8_t hash[32];
        uint64_t origin;
    } made[BATCHES]; /* what the authority signed */
};

extern struct world *world;

/* ---- failing ---- */

/* fail ends the process, and says which run it was. */
void fail(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));
extern struct dsdn_error error;
void need_at(int rc, const char *call);
#define need(call) need_at((call), #call)

/* alive is for what a station does with its disk: false when the process died there. */
bool alive_at(const struct station *st, int rc, const char *call);
#define alive(st, call) alive_at((st), (call), #call)

/* ---- primary.c ---- */

uint64_t primary_head(void);
const struct block *primary_block(uint64_t height); /* NULL: there is none yet */
void primary_blob(const void *bytes, size_t len); /* into the newest block; bytes NULL: nobody can read it */
void primary_post(const void *bytes, size_t len); /* into the next one */
void primary_begin(void);
void primary_end(void);
/* The newest height that this station can read now. */
uint64_t primary_read(const struct station *st);
bool primary_reached(const struct station *st);

void submission_begin(struct submission *m, const struct dsdn_view *blobs, uint32_t cnt);
void submission_end(struct submission *m);

/* ---- layer.c ---- */

struct letter { /* before each frame */
    uint8_t answer, layer, member, zero;
    uint32_t id;
};
void letter_send(const struct station *from, uint32_t to, struct letter letter, struct dsdn_view a,
                 struct dsdn_view b);
/* An answer came: false when nobody waits for it any more. */
bool layer_answered(struct layer *l, const struct letter *letter, const uint8_t *frame, size_t len);

/* ---- station.c ---- */

extern const struct sim_host_ops station_ops;
/* station_kill: after so many more changes of its disk the process dies, with its machine or without, and is
 * started again after down_ms; UINT64_MAX: never. */
void station_kill(struct station *st, uint64_t operations, bool power, uint64_t down_ms);
void station_start(struct station *st); /* unless it runs, or is absent */
/* station_enter: it takes part from now on; _leave: no more. */
void station_enter(struct station *st);
void station_leave(struct station *st);
void station_soon(const struct station *st, uint64_t ms); /* it looks around then, at the latest */
const char *station_path(const struct station *st, const char *name); /* until the next call */
void station_listen(struct station *st);                              /* to its follower */

/* ---- authority.c ---- */

bool authority_start(struct station *st, bool fresh_lock); /* false: it died */
void authority_stop(struct station *st);
void authority_turn(struct station *st);

const struct dsdn_catalogue *station_program(const struct station *st);
/* station_upgrade: a newer program is installed where the old one cannot go on. */
void station_upgrade(struct station *st);

/* ---- users.c ---- */

void users_begin(void);
/* Is what the bundle declares in this state? */
bool users_find(const struct dsdn_state *s, uint32_t user, uint64_t nonce);
/* A bundle that declares some objects, in world->builder; genesis: the hash that it is signed for. */
void users_declare(const struct dsdn_sign_key *key, uint8_t kind, uint64_t nonce, uint32_t events,
                   const uint8_t genesis[32]);
/* What is in the builder is posted as a direct bundle; or this bundle. */
void users_post(void);
void users_post_bundle(struct dsdn_view bundle);
/* A bundle for the authority; false: it does not answer. */
bool users_offer(struct dsdn_view bundle);

/* ---- keeper.c: storage nodes ---- */

void keeper_begin(void);
void keeper_start(struct station *st);
void keeper_stop(struct station *st);
void keeper_free(struct station *st);
void keeper_turn(struct station *st);
bool keeper_whole(const struct upload *u);          /* it has all its copies */
const char *keeper_trouble(const struct upload *u); /* in words; until the next call */

/* ---- forge.c ---- */

/* A batch that no honest authority makes, signed with its key: a sibling of the next one.  Zero: nothing else
 * is wrong. */
struct forged {
    enum { FORGED_NEWEST, FORGED_FROZEN, FORGED_BACK, FORGED_AHEAD } origin; /* da_origin */
    bool leaves_out;                                                         /* a direct bundle */
    bool bad_bundle;    /* one is signed for another network */
    void (*fill)(void); /* more, into world->builder */
};
/* The station whose log it stands on: it reads the primary alone, and keeps direct bundles.  NULL: there is
 * none now. */
struct station *forge_observer(void);
bool forge(const struct forged *how, struct crime *out); /* false: not now */
/* A DSDC of it with signatures of two thirds of the quorum. */
void forge_certify(const struct crime *crime, struct dsdn_buffer *blob);
void sign_again(uint8_t signature[64]); /* gives another good one of the same key and message */

/* ---- crime.c: each is tried again and again until it is done (true) ---- */

/* name, how often, is it one: does somebody use a key that is not his? */
#define CRIME_LIST(X)                                                                                        \
    X(rival, 1, true)                                                                                        \
    X(censor, 1, true)                                                                                       \
    X(frozen, 1, true)                                                                                       \
    X(ahead, 1, true)                                                                                        \
    X(back, 1, true)                                                                                         \
    X(bad_bundle, 1, true)                                                                                   \
    X(far, 1, true)                                                                                          \
    X(late_certificate, 1, true)                                                                             \
    X(loser, 1, true)                                                                                        \
    X(two_certificates, 1, true)                                                                             \
    X(hand_off, 1, true)                                                                                     \
    X(signed_twice, 1, false)                                                                                \
    X(checkpoint, 1, false)                                                                                  \
    X(upgrade, 1, false)                                                                                     \
    X(challenge, 1, false)                                                                                   \
    X(overflow, 0, true) /* costs much: plan.c has them now and then */                                      \
    X(flood, 0, false)
#define X(name, weight, guilty) bool crime_##name(struct crime *c);
CRIME_LIST(X)
#undef X

/* ---- check.c ---- */

void check_event(struct station *st, const struct dsdn_follow_event *e);
void check_station(const struct station *st);
/* A publisher signed a batch. */
void check_made(const struct station *st, const struct dsdn_publisher_batch *batch);
/* A witness signs a batch. */
void check_vouch(const struct station *st, const uint8_t *frame, size_t len);
/* The same log and state everywhere, and for who reads the primary alone; returns a hash of it. */
uint64_t check_end(void);

/* ---- rules.c ---- */

void rules_count(uint8_t (*chain)[32], uint64_t next);

/* ---- fault.c ---- */

uint32_t fault_kinds(void);
const char *fault_name(uint32_t kind);
uint32_t fault_weight(uint32_t kind, bool honest); /* how often plan_make takes it, compared with others */
uint32_t fault_named(const char *name);            /* fault_kinds(): there is none */
void fault_begin(void);                            /* all that is planned will happen */
void fault_mend(void);                             /* nothing is wrong any more */

/* ---- play.c ---- */

/* play runs a plan to its end; returns a hash over all that happened. */
uint64_t play(const struct plan *p);

#endif
