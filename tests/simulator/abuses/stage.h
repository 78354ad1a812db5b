/* stage.h: the real engine with a genesis of the profile `mainnet`, but without programs, so that a month takes a fraction of a
 * second.  The stage makes the batches, and the validators' reports.  The state changes only through events and deadlines. */
#ifndef DSDN_TESTS_SIMULATOR_ABUSES_STAGE_H
#define DSDN_TESTS_SIMULATOR_ABUSES_STAGE_H

#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duty/queries.h"
#include "roles/economy/queries.h"
#include "roles/reducers.h"
#include "tests/simulator/abuses/report.h"

#define WINDOW       (15 * MINUTE)
#define POWER        (100 * MILLION) /* what is staked in most trials */
#define HONEST_PRICE UINT64_C(50000000) /* nano-USD */

enum { WINDOWS_A_DAY = 96, THIRD = 3334, HALF = 5000, TWO_THIRDS = 6667 }; /* shares are in bps, rounded up */

/* A person is a key.  PLAYER + n belongs to the player, and OTHER + n to somebody else.  Numbers from VALIDATOR on are validators,
 * those from NODE on are nodes, and those from SPARE on are free. */
typedef uint32_t person;
enum { PLAYER = 1 << 16, OTHER = 2 << 16 };
enum { WALLET = 0, SEQUENCER = 1, OWNER = 2, VALIDATOR = 100, NODE = 200, OPERATOR = 300, SPARE = 400 };
enum { STAGE_VALIDATORS = 48, OTHER_VALIDATORS = 6 };

struct stage_plan {
    uint32_t validators;    /* of the player; the others have OTHER_VALIDATORS */
    uint64_t stakes[SIDES]; /* shared equally by the validators of a side */
    bool player_sequences;  /* the sequencer's key is PLAYER + SEQUENCER */
    const char *parameters; /* "name=value name=value" */
};

/* The player has this share of `power`, on four keys. */
static inline struct stage_plan stage_share(uint64_t power, uint32_t bps, const char *parameters)
{
    return (struct stage_plan){4, {power / 10000 * bps, power / 10000 * (10000 - bps)}, .parameters = parameters};
}

struct reporter {
    person who;
    bool silent;
    uint64_t price; /* initially HONEST_PRICE; 0: none */
};

/* PLAYER + WALLET gets 40 million tokens, each validator 100,000 to spend, and OTHER + WALLET what is left. */
void stage_begin(struct stage_plan plan);
struct run stage_end(uint64_t figure, uint64_t count);

const struct dsdn_state *stage_state(void);
uint64_t stage_now(void);
/* What the run has measured so far. */
const struct run *stage_run(void);
/* The result is valid until 16 more calls are made. */
const uint8_t *key_of(person who);

/* ---- transactions ---- */

/* A transaction of several events is stage_open, then stage_event for each, then stage_close.  An author of 0 is the sequencer,
 * in a bundle of its own kind.  The transactions of one author in a batch must be consecutive. */
void stage_open(person author);
void stage_event(uint32_t event, const void *fields);
void stage_close(void);
/* Applies the closed transactions as one batch, and returns the first outcome that is not OK, or OK. */
dsdn_outcome stage_apply(void);

/* All four steps for one event. */
dsdn_outcome stage_submit(person author, uint32_t event, const void *fields);
#define TRY(author, event, ...) stage_submit(author, dsdn_EVENT_##event, &(struct dsdn_ev_##event){__VA_ARGS__})
#define DO(author, event, ...)  EXPECT(DSDN_RESULT(OK), TRY(author, event, __VA_ARGS__))
#define ADD(event, ...)         stage_event(dsdn_EVENT_##event, &(struct dsdn_ev_##event){__VA_ARGS__})

#define EXPECT(expected, outcome) stage_expect(expected, outcome, __FILE__, __LINE__)
void stage_expect(dsdn_outcome expected, dsdn_outcome outcome, const char *file, int line);

void stage_pay(person from, person to, uint64_t units);
/* One transaction whose gas costs about this much. */
void stage_pay_gas(person payer, uint64_t units);
/* Evidence that the validator certified two batches for one sequence number. */
void stage_prove_double_signature(person validator);

/* ---- time ---- */

/* The validator's conduct, which a trial may change.  It is added if it is not in the genesis. */
struct reporter *stage_reporter(person validator);
void stage_silence(person first, uint32_t cnt, bool silent);

/* In each window, every active validator reports unless it is silent. */
void stage_windows(uint64_t cnt);
/* Lets a second pass, so that the next batch has a new origin. */
void stage_next_block(void);

/* ---- storage.c ---- */

/* Stakes and registers a node.  Its operator is the person OPERATOR + n of its side, for node NODE + n. */
void storage_add_node(person node, uint32_t capacity_gb);
/* The owner pays `rent`, and stores so many chunks of 64 MiB of zeros, with one copy on each node. */
void storage_fill(person owner, uint32_t chunks, uint64_t rent);
/* Days pass, in which the nodes send heartbeats. */
void storage_days(uint32_t days);
/* Each node that has earned something collects it, answers its draws, and claims the receipt. */
void storage_collect(void);
/* The node claims the past month's subsidy, if it can. */
void storage_claim_subsidy(person node);

#endif
