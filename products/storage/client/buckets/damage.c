#include "products/storage/client/buckets/damage.h"

#include "log/array.h"
#include "roles/storage/queries.h"
#include "sinks/transfer/witness.h"

enum { RECENT = 64 }; /* copies among which a repetition is looked for */

/* A fetch also tries nodes that are still receiving their copy, or that once had one. */
static bool owes_copy(const struct dsdn_state *s, const uint8_t chunk[32], const uint8_t node[32])
{
    const uint32_t row = dsdn_chunk_find(s, chunk);
    if (row == DSDN_NO_ROW || dsdn_chunk_to_go(s, row)) return false;
    const uint32_t holder = dsdn_node_find(s, node);
    const uint32_t replica = holder == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_replica(s, row, holder);
    if (replica == DSDN_NO_ROW) return false;
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
    const uint8_t state = dsdn_replica_at(s, replica)->state;
    return state == DSDN_REPLICA_LIVE ||
           (state == DSDN_REPLICA_SUSPECT && k->live_cnt < dsdn_object_at(s, k->object)->rf);
}

static void on_failure(void *self, const uint8_t chunk[32], const uint8_t node[32])
{
    struct damage *d = self;
    struct damaged_copy copy;
    memcpy(copy.chunk, chunk, 32);
    memcpy(copy.node, node, 32);
    for (size_t i = d->cnt > RECENT ? d->cnt - RECENT : 0; i < d->cnt; i++)
        if (!memcmp(&d->copies[i], &copy, sizeof copy)) return;
    if (owes_copy(follower_state(d->follower), chunk, node))
        d->lacks_memory |= !ARRAY_ADD(d->copies, d->cnt, d->cap, copy);
}

void client_damage_watch(struct damage *damage, struct dsdn *client)
{
    damage->follower = &client->follower;
    dsdn_client_witness(client->transfers.client, (struct dsdn_witness){on_failure, damage});
}

static int by_node(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

int client_damage_check(const struct client_space *s, struct dsdn_error *error)
{
    const struct damage *d = client_space_damage(s);
    if (!d->cnt && !d->lacks_memory) return DSDN_OK;
    uint8_t(*nodes)[32] = d->lacks_memory ? NULL : calloc(d->cnt, 32);
    if (!nodes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of damaged copies");
    for (size_t i = 0; i < d->cnt; i++) memcpy(nodes[i], d->copies[i].node, 32);
    qsort(nodes, d->cnt, 32, by_node);
    for (size_t i = 0; i < d->cnt; i++) {
        char id[17];
        dsdn_hex_encode(nodes[i], 8, id);
        if (!i || !dsdn_equal32(nodes[i], nodes[i - 1]))
            agent_warn(s->client, TR(s->client, "node %s has a damaged copy"), id);
    }
    free(nodes);
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the check has met damaged copies, which their nodes now repair; there may be more, and "
                     "`dsdn bucket verify BUCKET --read-data` reads them all");
}
