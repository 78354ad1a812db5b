/* stories.c: the authority signs receipts, and nodes claim them. */
#include "roles/committee/queries.h"
#include "roles/generator/model.h"
#include "roles/receipts/queries.h"
#include "roles/storage/queries.h"

static uint32_t first_of(struct generator *g, uint8_t state)
{
    struct dsdn_walk w;
    dsdn_receipts_by_state(&w, world(g), state);
    return dsdn_walk_next(&w);
}

/* As few seats as will do. */
static uint32_t sign_seats(const struct dsdn_committee_key *key, uint8_t out[32])
{
    memset(out, 0, 32);
    for (uint32_t i = 0; i < key->threshold; i++) out[i / 8] |= (uint8_t)(1u << i % 8);
    return (key->seats + 7) / 8;
}

static bool put_signed(struct generator *g, uint32_t row)
{
    struct dsdn_row_receipt r = *dsdn_receipt_at(world(g), row);
    struct dsdn_committee_key key;
    uint8_t signers[32], signature[64] = {0};
    if (!dsdn_committee_signs(world(g), g->authority_epoch, g->time_ms, &key)) return false;
    uint32_t len = sign_seats(&key, signers);
    struct dsdn_ev_receipt_signed e = {.receipt = r.receipt,
                                       .kind = r.kind,
                                       .workload = r.workload,
                                       .node = r.node,
                                       .payer = r.payer,
                                       .reward = {0, r.reward},
                                       .made_ms = r.made_ms,
                                       .commitment = dsdn_zero32(r.commitment) ? NULL : r.commitment,
                                       .epoch = g->authority_epoch,
                                       .group = g->authority.public_key,
                                       .signers = {signers, len},
                                       .signature = signature};
    const struct seal seal = {signature, &g->authority};
    return put_sealed(g, NULL, dsdn_EVENT_receipt_signed, &e, "signature", &seal, 1);
}

/* The authority's key agrees in advance. */
static bool put_word(struct generator *g, uint32_t row)
{
    uint8_t receipt[32];
    memcpy(receipt, dsdn_receipt_at(world(g), row)->receipt, 32);
    if (!dsdn_equal32(g->voice.key.public_key, g->authority.public_key)) g->voice = (struct author){g->authority, 0};
    struct dsdn_ev_optimistic_receipt_published e = {receipt};
    return put(g, &g->voice, dsdn_EVENT_optimistic_receipt_published, &e);
}

/* The object that a chunk belongs to, if it is remembered. */
static const struct group *group_of(const struct generator *g, uint32_t object)
{
    for (uint64_t i = 0; i < g->group_cnt && i < GROUP_MAX; i++)
        if (g->groups[i].row == object) return &g->groups[i];
    return NULL;
}

/* False when it cannot be claimed now; *done says whether the log goes on. */
static bool put_claim(struct generator *g, uint32_t row, bool *done)
{
    const struct dsdn_state *s = world(g);
    struct dsdn_claim_due due = dsdn_claim_due(s, row);
    uint8_t receipt[32], path[DSDN_TREE_PATH][32], block[DSDN_BLOCK];
    uint32_t node = dsdn_node_find(s, dsdn_receipt_at(s, row)->node);
    if (dsdn_claim_refusal(s, row, g->time_ms)) return false;
    memcpy(receipt, dsdn_receipt_at(s, row)->receipt, 32);
    struct dsdn_ev_claim_submitted e = {.receipt = receipt};
    if (due.chunk) {
        uint32_t chunk = dsdn_chunk_find(s, due.chunk);
        const struct group *group = chunk == DSDN_NO_ROW ? NULL : group_of(g, dsdn_chunk_at(s, chunk)->object);
        struct content content;
        if (!group) return false;
        content_of(g, group->object, group->first_chunk + dsdn_chunk_at(s, chunk)->index, &content);
        uint32_t cnt = content_block_path(&content, due.block, path);
        e.proof_path = (struct dsdn_list){path[0], cnt, 32 * cnt};
        e.block = (struct dsdn_view){block, content_block(&content, due.block, block)};
    }
    *done = !put(g, &g->nodes[node].author, dsdn_EVENT_claim_submitted, &e);
    return true;
}

/* False when the log is complete.  The draw of an object that is no longer remembered is missed. */
static bool answer_draw(struct generator *g, const struct dsdn_row_draw *draw)
{
    const struct dsdn_state *s = world(g);
    uint32_t chunk = draw->asked ? dsdn_chunk_find(s, draw->chunk) : DSDN_NO_ROW;
    const struct group *group = chunk == DSDN_NO_ROW ? NULL : group_of(g, dsdn_chunk_at(s, chunk)->object);
    if (!group || dsdn_chunk_to_go(s, chunk)) return true;
    return put_proof(g, group, dsdn_chunk_at(s, chunk)->index, dsdn_node_find(s, draw->node));
}

static bool answer_draws(struct generator *g)
{
    for (uint32_t row = 0; row < world(g)->tables[dsdn_TABLE_draw].row_end; row++)
        if (dsdn_table_live(&world(g)->tables[dsdn_TABLE_draw], row) && !answer_draw(g, dsdn_draw_at(world(g), row))) return false;
    return true;
}

static void claim(struct generator *g)
{
    struct dsdn_walk w;
    uint32_t rows[16], cnt = 0;
    bool done = false;
    dsdn_receipts_by_state(&w, world(g), DSDN_RECEIPT_READY);
    while (cnt < 16 && (rows[cnt] = dsdn_walk_next(&w)) != DSDN_NO_ROW) cnt++;
    for (uint32_t i = 0; i < cnt && !done; i++)
        if (dsdn_table_live(&world(g)->tables[dsdn_TABLE_receipt], rows[i])) put_claim(g, rows[i], &done);
}

void story_claim_all(struct generator *g)
{
    struct dsdn_walk w;
    bool done = false;
    for (uint32_t row; (row = first_of(g, DSDN_RECEIPT_OPEN)) != DSDN_NO_ROW;)
        if (!put_signed(g, row)) return;
    time_pass(g, 1000); /* what they have to show is drawn */
    if (!answer_draws(g)) return;
    dsdn_receipts_by_state(&w, world(g), DSDN_RECEIPT_READY);
    for (uint32_t row; !done && (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; dsdn_receipts_by_state(&w, world(g), DSDN_RECEIPT_READY))
        if (!put_claim(g, row, &done)) return;
}

void story_receipts(struct generator *g)
{
    uint32_t row = first_of(g, DSDN_RECEIPT_OPEN);
    if (row != DSDN_NO_ROW && !dsdn_receipt_at(world(g), row)->vouched_ms && below(g, 8) == 0 && !put_word(g, row)) return;
    for (uint32_t i = 0; i < 32 && (row = first_of(g, DSDN_RECEIPT_OPEN)) != DSDN_NO_ROW; i++)
        if (!put_signed(g, row)) return;
    if (answer_draws(g)) claim(g);
}
