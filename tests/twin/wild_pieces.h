/* wild_pieces.h: what the makers of wild events share, and the makers. */
#ifndef DSDN_TESTS_TWIN_WILD_PIECES_H
#define DSDN_TESTS_TWIN_WILD_PIECES_H

#include "roles/events.h"
#include "log/genesis.h"
#include "log/hash.h"
#include "tests/twin/wild.h"

#define EVENT_OF(draft, name) ((struct dsdn_ev_##name *)(void *)(draft)->d.bytes)

static const uint64_t chunk_max = 1ull << 26;
static const uint64_t far = 1000000000000;

/* ---- pieces: what they return lives as long as the draft ---- */

/* A copy of a string. */
struct dsdn_view text(struct wild *w, const char *string);
const uint8_t *random_hash(struct wild *w);
/* People of a trade, now and then of another. */
uint32_t a_wallet(struct wild *w);
uint32_t a_node(struct wild *w);
/* The operator a node begins with. */
uint32_t operator_of(uint32_t node);
/* A person by id, or a wallet for somebody unknown. */
int who(const uint8_t *id);
uint64_t parameter(struct wild *w, const char *name);
struct fact *node_row(struct wild *w, const uint8_t *id);
/* A copy of an id: rows go. */
const uint8_t *row_id(struct wild *w, const uint8_t *bytes);
/* A row with that number in a column; any when there is none. */
const struct fact *some_with(struct wild *w, const char *table, const char *column, uint64_t value);
/* A node that is there, if any is. */
const uint8_t *some_node(struct wild *w);
const uint8_t *some_chunk(struct wild *w);
/* The operator of a node, or somebody else. */
int operator_now(struct wild *w, const uint8_t *node);
/* The name of a padded zone, and any. */
struct dsdn_view padded_name(struct wild *w, const uint8_t *padded);
struct dsdn_view some_zone(struct wild *w);
/* A number at an edge of `edge`: it, one below, one above; or something else. */
uint64_t near(struct wild *w, uint64_t edge);
/* A time after now, mostly far after it. */
uint64_t expiry(struct wild *w);
/* Approvals, enough of them mostly; *author is who posts. */
struct dsdn_list founders_say(struct wild *w, int *author);
struct dsdn_list quorum_says(struct wild *w, int *author);
/* What wild_tree and wild_path need of a row. */
struct wild_chunk chunk_of_row(const struct fact *chunk);
/* The key of the chunk with content `number` of the pool; when there is none, that content. */
const uint8_t *chunk_with(struct wild *w, uint64_t number);
/* An object by its name or its key, whatever its owner would say. */
const uint8_t *object_said(struct wild *w, const struct fact *object);

/* ---- what a node registers with, the assignment of a chunk to a node, and its proof ---- */

void fill_registration(struct wild *w, struct draft *d, uint32_t number);
void fill_assignment(struct wild *w, struct draft *d, const uint8_t *chunk, const uint8_t *node);
/* The proof that a replica asks for; NULL: of anything. */
void fill_proof(struct wild *w, struct draft *d, const struct fact *replica);
/* A block and the path of a leaf, now and then with a fault. */
struct dsdn_view block_shown(struct wild *w, const struct wild_chunk *c, uint64_t number);
struct dsdn_list path_shown(struct wild *w, const struct wild_chunk *c, uint64_t leaf);

/* ---- results (wild_game.c) ---- */

/* Hashes whose contents are known: of the program, and of an input or store. */
const uint8_t *wild_program(struct wild *w);
const uint8_t *wild_bytes(struct wild *w, uint64_t number);
/* What a node finds when it computes a workload. */
void wild_result(struct wild *w, const struct fact *workload, struct dsdn_ev_execution_committed *e);

/* ---- makers: a sensible event each ---- */

typedef void maker(struct wild *w, struct draft *d);
maker make_checkpoint_declared, make_param_changed, make_authority_replaced, make_committee_formed,
    make_committee_handoff_started, make_committee_handoff_completed, make_quorum_validator_set_declared,
    make_upgrade_scheduled, make_upgrade_cancelled, make_node_registered, make_node_updated,
    make_operator_bound, make_node_tls_rotated, make_node_heartbeat, make_node_status_set,
    make_node_deregistered, make_object_declared, make_chunk_declared, make_delete_requested,
    make_replica_assigned, make_heal_assigned, make_replica_added, make_replica_removed,
    make_replica_missing_reported, make_replica_healed, make_fallback_activated, make_fallback_deactivated,
    make_reconciliation_started, make_reconciliation_completed, make_transfer, make_wallet_affinity_declared,
    make_stake_deposited, make_stake_withdraw_requested, make_slash_evidence_submitted,
    make_audit_record_posted, make_worm_segment_sealed, make_rent_paid, make_rent_withdrawn,
    make_rent_collected, make_receipt_signed, make_optimistic_receipt_published, make_claim_submitted,
    make_workload_submitted, make_workload_assigned, make_workload_failed, make_workload_cancelled,
    make_worker_declared,
    make_execution_committed, make_usage_proof_submitted, make_redundant_result_posted, make_challenge_opened,
    make_bisection_move, make_bisection_step_proof;

/* ---- scenes: event number i of a phase that logs begin with; false: there is nothing to say ---- */

typedef bool scene(struct wild *w, struct draft *d, uint32_t i);
scene scene_rent, scene_collect, scene_run_dry, scene_next_committee, scene_sign, scene_claim, scene_link,
    scene_offer, scene_submit, scene_hire, scene_commit, scene_use, scene_fail, scene_post, scene_doubt,
    scene_flee, scene_argue;
scene scene_fund, scene_register, scene_activate, scene_pass, scene_object, scene_chunk, scene_assign, scene_missing,
    scene_ask, scene_delete, scene_object_again, scene_chunk_again, scene_let_go, scene_leave;

struct phase {
    scene *play;
    uint32_t cnt; /* 0: one for each node; UINT32_MAX: for each chunk; UINT32_MAX - 1: for each replica wanted */
    bool apart;   /* in a batch of its own; with each_apart every event */
    bool each_apart;
};

/* An empty event, by number in the catalogue. */
void wild_empty(struct wild *w, struct draft *d, int event);
/* One field of it becomes another. */
void wild_bend(struct wild *w, struct draft *d);

#endif
