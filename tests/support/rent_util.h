/* rent_util.h: what the tests of paid work share: a network of feature level 2 with three storage nodes, and files that are
 * stored on them by the events that users, nodes and the authority send.  A file is one chunk of 1,000 bytes, so its proof is
 * the hash of one block.  Besides what chain_util.h looks at after every step, leases and holdings are added up.  Static
 * functions only. */
#ifndef DSDN_TESTS_RENT_UTIL_H
#define DSDN_TESTS_RENT_UTIL_H

#include "tests/support/chain_util.h"
#include "tests/support/random.h"

#include "roles/receipts/queries.h"
#include "roles/registry/effects.h"
#include "roles/rent/queries.h"
#include "roles/rent/rent.h"
#include "roles/storage/chunk.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"

/* At this price, above what founders may set, the copy of a file costs a base unit a second. */
#define PRICE ((int64_t)(DSDN_RENT_Q / DSDN_RENT_LEAST))

enum { FILE_SIZE = 1000, NODE_0 = 5, NODES = 3, AUTHORITY = -1 }; /* persons 5 to 7 are nodes; ALICE operates them */

/* What a lease has used is what its holdings earned: always. */
static inline void rent_sound(struct dsdn_state *s)
{
    const struct dsdn_table *leases = &s->tables[dsdn_TABLE_lease], *holdings = &s->tables[dsdn_TABLE_holding];
    for (uint32_t i = 0; i < leases->row_end; i++) {
        if (!dsdn_table_live(leases, i)) continue;
        const struct dsdn_row_lease *l = dsdn_lease_at(s, i);
        dsdn_u128 used = 0;
        uint64_t bytes = 0;
        uint32_t cnt = 0;
        for (uint32_t k = 0; k < holdings->row_end; k++) {
            if (!dsdn_table_live(holdings, k) || !dsdn_equal32(dsdn_holding_at(s, k)->owner, l->owner)) continue;
            struct dsdn_row_holding h = *dsdn_holding_at(s, k);
            assert_int_equal(h.bytes == 0, h.end_ms != 0);
            dsdn_holding_settle(&h, l);
            used += dsdn_rent_used(&h);
            bytes += h.bytes;
            cnt++;
        }
        assert_true(used == dsdn_rent_used(l));
        assert_int_equal(bytes, l->bytes);
        assert_int_equal(cnt, l->holdings);
    }
}

static inline void rent_see(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    chain_see(self, s, step);
    rent_sound((struct dsdn_state *)s);
}

static uint8_t rent_version = 2; /* major protocol version, unless the options name one */

/* ALICE, BOB, CAROL and DAVE have 1,000 tokens each. */
static inline void rent_open(struct chain *c, struct chain_options o)
{
    struct dsdn_sign_key keys[DAVE + 1];
    o.level = 2;
    if (!o.version) o.version = rent_version;
    for (int i = ALICE; i <= DAVE; i++) {
        keys[i] = key_of((uint8_t)i);
        o.allocations[i - 1] = (struct dsdn_rec_allocation){.account = keys[i].public_key, .amount = {0, 1000 * TOKEN}};
    }
    chain_open(c, &o);
    chain_set(c, "stake_min_reguler", 0);
    for (int i = 0; i < NODES; i++) {
        uint32_t row = chain_node(c, key_bytes(c, NODE_0 + i), 1, 0, DSDN_NODE_ACTIVE);
        dsdn_node_ring(chain_state(c), row);
        dsdn_state_settle(chain_state(c));
    }
    dsdn_engine_observe(c->log.engine, rent_see, c);
}

/* What a node says that takes any workload. */
static inline struct dsdn_ev_worker_declared rent_worker(struct chain *c, int node)
{
    return (struct dsdn_ev_worker_declared){.node_id = key_bytes(c, node),
                                            .slots = 16,
                                            .programs = 1,
                                            .cpu = UINT16_MAX,
                                            .memory_mb = UINT32_MAX,
                                            .gpu = UINT8_MAX};
}

static inline void rent_workers(struct chain *c)
{
    for (int node = NODE_0; node < NODE_0 + NODES; node++) {
        struct dsdn_ev_worker_declared e = rent_worker(c, node);
        gives(OK, chain_event(c, node, dsdn_EVENT_worker_declared, &e));
    }
}

/* ---- files ---- */

struct file {
    int owner;
    uint32_t number, row; /* of table chunk */
    uint8_t id[32], key[32], block[FILE_SIZE], hash[32];
};

static inline void file_make(struct file *f, int owner, uint32_t number)
{
    struct dsdn_sha256 sum;
    static const uint8_t zero;
    *f = (struct file){.owner = owner, .number = number};
    memset(f->block, (int)number, FILE_SIZE);
    dsdn_store32(f->block, number);
    dsdn_tagged("test/file", &number, sizeof number, f->id);
    dsdn_sha256_init(&sum);
    dsdn_sha256_update(&sum, &zero, 1);
    dsdn_sha256_update(&sum, f->block, FILE_SIZE);
    dsdn_sha256_final(&sum, f->hash);
}

static inline dsdn_outcome file_declare(struct chain *c, struct file *f, uint8_t rf)
{
    uint8_t content[32];
    dsdn_sha256(f->block, FILE_SIZE, content);
    struct dsdn_ev_object_declared object = {
        .object = f->id, .owner = key_bytes(c, f->owner), .size = FILE_SIZE, .chunk_count = 1, .rf = rf};
    struct dsdn_ev_chunk_declared chunk = {
        .chunk = content, .object = f->id, .size = FILE_SIZE, .leaf_size = 1024, .leaf_root = f->hash};
    dsdn_outcome outcome = chain_event(c, f->owner, dsdn_EVENT_object_declared, &object);
    if (!outcome) outcome = chain_event(c, f->owner, dsdn_EVENT_chunk_declared, &chunk);
    if (outcome) return outcome;
    f->row = dsdn_query_chunk(chain_state(c), dsdn_query_object(chain_state(c), key_bytes(c, f->owner), f->id), 0);
    memcpy(f->key, dsdn_chunk_at(chain_state(c), f->row)->chunk, 32);
    return OK;
}

static inline int person_of_node(struct chain *c, uint32_t node)
{
    int person = NODE_0;
    while (!dsdn_equal32(key_bytes(c, person), dsdn_node_at(chain_state(c), node)->id)) person++;
    return person;
}

static inline dsdn_outcome file_prove(struct chain *c, const struct file *f, int node)
{
    struct dsdn_ev_replica_added e = {.chunk = f->key,
                                      .node = key_bytes(c, node),
                                      .leaf_root = f->hash,
                                      .proof_path = {f->hash, 1, 32},
                                      .block = {f->block, FILE_SIZE}};
    return chain_event(c, node, dsdn_EVENT_replica_added, &e);
}

/* All nodes of the plan get a replica and prove it; returns how many. */
static inline uint32_t file_place(struct chain *c, const struct file *f)
{
    struct dsdn_placement plan;
    dsdn_placement_plan(chain_state(c), c->time_ms, f->row, dsdn_placement_want(chain_state(c), f->row), &plan);
    for (uint32_t i = 0; i < plan.cnt; i++) {
        int node = person_of_node(c, plan.node[i]);
        struct dsdn_ev_replica_assigned e = {f->key, key_bytes(c, node), {(const uint8_t *)"zone", 4}, c->time_ms + 1000};
        gives(OK, chain_event(c, AUTHORITY, dsdn_EVENT_replica_assigned, &e));
        gives(OK, file_prove(c, f, node));
    }
    return plan.cnt;
}

static inline void file_store(struct chain *c, struct file *f, int owner, uint32_t number, uint8_t rf)
{
    file_make(f, owner, number);
    gives(OK, file_declare(c, f, rf));
    assert_int_equal(file_place(c, f), rf);
}

static inline dsdn_outcome file_delete(struct chain *c, const struct file *f)
{
    struct dsdn_ev_delete_requested e = {f->key, 1, 0};
    return chain_event(c, f->owner, dsdn_EVENT_delete_requested, &e);
}

static inline dsdn_outcome file_remove(struct chain *c, const struct file *f, int by, int node, uint8_t reason)
{
    struct dsdn_ev_replica_removed e = {f->key, key_bytes(c, node), reason};
    return chain_event(c, by, dsdn_EVENT_replica_removed, &e);
}

/* ---- money ---- */

static inline dsdn_outcome rent_pay(struct chain *c, int payer, int owner, uint64_t units)
{
    struct dsdn_ev_rent_paid e = {key_bytes(c, owner), {0, units}};
    return chain_event(c, payer, dsdn_EVENT_rent_paid, &e);
}

static inline dsdn_outcome rent_withdraw(struct chain *c, int owner, uint64_t units)
{
    struct dsdn_ev_rent_withdrawn e = {{0, units}};
    return chain_event(c, owner, dsdn_EVENT_rent_withdrawn, &e);
}

static inline dsdn_outcome rent_collect(struct chain *c, int node, int owner)
{
    struct dsdn_ev_rent_collected e = {key_bytes(c, owner)};
    return chain_event(c, node, dsdn_EVENT_rent_collected, &e);
}

/* The one receipt of a node in a state. */
static inline uint32_t receipt_of(struct chain *c, int node, uint8_t wanted)
{
    struct dsdn_walk w;
    uint32_t found = DSDN_NO_ROW;
    dsdn_receipts_by_node(&w, chain_state(c), key_bytes(c, node));
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_receipt_at(chain_state(c), row)->state == wanted) found = row;
    return found;
}

/* What the committee signs: the receipt as it stands in the state. */
struct signing {
    struct dsdn_ev_receipt_signed e;
    uint8_t receipt[32], workload[32], node[32], payer[32], commitment[32], group[32], signature[64];
};
static inline void signing_make(struct signing *g, struct chain *c, uint32_t row)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(chain_state(c), row);
    memcpy(g->receipt, r->receipt, 32), memcpy(g->workload, r->workload, 32), memcpy(g->node, r->node, 32);
    memcpy(g->payer, r->payer, 32), memcpy(g->commitment, r->commitment, 32), memset(g->signature, 0, 64);
    memcpy(g->group, dsdn_head(chain_state(c))->authority, 32);
    g->e = (struct dsdn_ev_receipt_signed){.receipt = g->receipt,
                                           .kind = r->kind,
                                           .workload = g->workload,
                                           .node = g->node,
                                           .payer = g->payer,
                                           .reward = {0, r->reward},
                                           .made_ms = r->made_ms,
                                           .commitment = r->kind == 2 ? g->commitment : NULL,
                                           .epoch = dsdn_head(chain_state(c))->authority_epoch,
                                           .group = g->group,
                                           .signature = g->signature};
}

static inline void signing_sign(struct signing *g, struct chain *c, const struct dsdn_sign_key *key)
{
    static const uint8_t nobody[32];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_receipt_signed];
    uint8_t payload[1024], digest[32];
    uint32_t len;
    static struct dsdn_error error;
    memset(g->signature, 0, 64);
    assert_int_equal(dsdn_event_encode(desc, 1, &g->e, payload, sizeof payload, &len, &error), 0);
    assert_int_equal(
        dsdn_embedded_message(desc, 1, "signature", c->log.genesis.hash, nobody, 0, payload, len, digest, &error), 0);
    dsdn_sign(key, digest, g->signature);
}

static inline dsdn_outcome signing_send(struct signing *g, struct chain *c)
{
    struct dsdn_sign_key authority = key_of(200);
    signing_sign(g, c, &authority);
    return chain_event(c, AUTHORITY, dsdn_EVENT_receipt_signed, &g->e);
}

static inline void receipt_sign(struct chain *c, uint32_t row)
{
    struct signing g;
    signing_make(&g, c, row);
    gives(OK, signing_send(&g, c));
}

/* A claim that shows the block of a file (NULL: nothing), for the next batch. */
static inline void receipt_claim_add(struct chain *c, int by, uint32_t row, const struct file *f)
{
    uint8_t key[32];
    memcpy(key, dsdn_receipt_at(chain_state(c), row)->receipt, 32);
    struct dsdn_ev_claim_submitted e = {.receipt = key};
    if (f) {
        e.proof_path = (struct dsdn_list){f->hash, 1, 32};
        e.block = (struct dsdn_view){f->block, FILE_SIZE};
    }
    chain_add(c, by, dsdn_EVENT_claim_submitted, &e);
}

static inline dsdn_outcome receipt_claim(struct chain *c, int by, uint32_t row, const struct file *f)
{
    receipt_claim_add(c, by, row, f);
    chain_apply(c);
    return c->log.prepared.outcomes[0];
}

#endif
