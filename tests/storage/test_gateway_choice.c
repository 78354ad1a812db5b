/* Which of several objects with one name a gateway serves, and in which order it asks their holders. */
#include "tests/storage/gateway_rig.h"

/* Adds a public object that is called `name`, with its first chunk on one node. */
static uint32_t namesake(struct dsdn_state *s, const uint8_t name[32], uint8_t key, uint64_t declared_ms,
                         uint32_t node, uint8_t replica_state)
{
    const uint8_t object[32] = {key, 1}, chunk_key[32] = {key, 2};
    uint32_t chunk = world_chunk(s, object, chunk_key, 3), row = dsdn_object_find(s, object);
    memcpy(dsdn_chunk_edit(s, chunk)->content, name, 32);
    world_replica(s, chunk, node, replica_state);
    struct dsdn_row_object *o = dsdn_object_edit_indexed(s, row);
    o->visibility = 1;
    o->declared_ms = declared_ms;
    memcpy(o->root, name, 32);
    dsdn_state_settle(s);
    return row;
}

/* Two objects of one name that differ in one respect, with everything that counts for less against the
 * winner. */
static void the_first_live_namesake_is_served(void **unused)
{
    (void)unused;
    enum { LIVE = DSDN_REPLICA_LIVE, LOST = DSDN_REPLICA_SUSPECT };
    static const struct {
        uint8_t key, declared_ms, replica, deleted, enc;
    } pairs[][2] = {{{2, 10, LIVE, 0, 0}, {1, 11, LIVE, 0, 0}}, /* the older one */
                    {{1, 10, LIVE, 0, 0}, {2, 11, LIVE, 0, 0}},
                    {{1, 11, LIVE, 0, 0}, {2, 10, LOST, 0, 0}},
                    {{1, 11, LOST, 0, 0}, {2, 10, LIVE, 1, 0}},
                    {{2, 10, LOST, 0, 0}, {1, 11, LOST, 0, 0}},  /* also when neither has a replica */
                    {{1, 10, LIVE, 0, 0}, {2, 10, LIVE, 0, 0}},  /* of one age, the lower key */
                    {{2, 11, LIVE, 0, 0}, {1, 10, LOST, 0, 0}},  /* one that can be read */
                    {{2, 11, LOST, 0, 0}, {1, 10, LIVE, 1, 0}},  /* one that is not deleted */
                    {{2, 11, LOST, 0, 0}, {1, 10, LIVE, 0, 1}}}; /* one that is public */
    const uint8_t name[32] = {77};
    for (size_t i = 0; i < 2 * (sizeof pairs / sizeof *pairs); i++) {
        static struct dsdn_state s;
        struct spot spot = spot_of(1, 1);
        uint32_t rows[2], found;
        world_begin(&s, 5);
        uint32_t node = world_node(&s, &spot);
        for (size_t turn_no = 0; turn_no < 2; turn_no++) { /* each pair in both orders of insertion */
            size_t k = turn_no ^ (i & 1);
            rows[k] = namesake(&s, name, pairs[i / 2][k].key, pairs[i / 2][k].declared_ms, node,
                               pairs[i / 2][k].replica);
            dsdn_object_edit(&s, rows[k])->deleted = pairs[i / 2][k].deleted;
            dsdn_object_edit(&s, rows[k])->enc = pairs[i / 2][k].enc;
        }
        assert_int_equal(dsdn_find_file(&s, name, NULL, &found), DSDN_FOUND_FILE);
        if (found != rows[0]) fail_msg("pair %zu: the other object is served", i / 2);
        dsdn_state_free(&s);
    }
}

/* The gateway's own zone, then a zone with a longer common beginning, then any other; a lost replica last. */
static void holders_in_order(void **unused)
{
    (void)unused;
    static const char *const zones[] = {"eu-1", "eu-10", "eu-2", "us-1", "eu-1"};
    enum { CNT = sizeof zones / sizeof *zones };
    static struct dsdn_state s;
    struct spot spots[CNT];
    uint32_t rows[CNT];
    world_begin(&s, 5);
    for (uint32_t i = 0; i < CNT; i++) {
        spots[i] = spot_of(i, 0);
        snprintf(spots[i].zone, sizeof spots[i].zone, "%s", zones[i]);
        rows[i] = world_node(&s, &spots[i]);
    }
    for (uint8_t round = 0; round < 20; round++) { /* ties are broken by the chunk's key */
        uint8_t key[32], holders[DSDN_CLIENT_HOLDERS][32];
        id_of(100u + round, key);
        uint32_t chunk = world_chunk(&s, key, key, CNT);
        for (uint32_t i = 0; i < CNT; i++) {
            uint32_t k = (i + round) % CNT;
            world_replica(&s, chunk, rows[k], k == CNT - 1 ? DSDN_REPLICA_SUSPECT : DSDN_REPLICA_LIVE);
        }
        assert_int_equal(dsdn_find_holders(&s, chunk, "eu-1", holders), CNT);
        for (uint32_t i = 0; i < CNT; i++) assert_memory_equal(holders[i], spots[i].id, 32);
    }
    dsdn_state_free(&s);
}

enum { CHOICES = 800, CHOSEN = 4 };

/* Nodes 0 and 1 share a zone.  Node 1 has four times the minimum stake, and node 2 is a data center.
 * reversed: the rows are numbered the other way round, as they may be after a start from a checkpoint. */
static void choose_in_world(bool reversed, const char *zone, bool own_node, uint8_t order[CHOICES][CHOSEN])
{
    static struct dsdn_state s;
    uint32_t rows[CHOSEN];
    world_begin(&s, 5);
    for (uint32_t n = 0; n < CHOSEN; n++) {
        uint32_t i = reversed ? CHOSEN - 1 - n : n;
        const struct spot spot = spot_of(i, i ? i : 1);
        uint8_t key[64] = {[32] = (uint8_t)(i + 1)};
        struct dsdn_row_node *node = dsdn_node_edit_indexed(&s, rows[i] = world_node(&s, &spot));
        node->node_class = i == 2;
        node->operator[0] = key[32];
        memcpy(key, spot.id, 32);
        room(&s, dsdn_TABLE_stake);
        struct dsdn_row_stake *stake = dsdn_stake_edit(&s, dsdn_stake_insert(&s, key));
        stake->role = DSDN_NODE_ROLE_STORAGE;
        stake->amount = dsdn_stake_minimum(&s, DSDN_NODE_ROLE_STORAGE, i == 2) * (i == 1 ? 4 : 1);
        assert_int_not_equal(stake->amount, 0);
        dsdn_state_settle(&s);
    }
    for (uint32_t c = 0; c < CHOICES; c++) {
        uint8_t key[32], holders[DSDN_CLIENT_HOLDERS][32];
        id_of(100u + c, key);
        uint32_t chunk = world_chunk(&s, key, key, CHOSEN);
        dsdn_object_edit_indexed(&s, dsdn_chunk_at(&s, chunk)->object)->owner[0] = own_node ? 3 : 99;
        for (uint32_t n = 0; n < CHOSEN; n++)
            world_replica(&s, chunk, rows[reversed ? CHOSEN - 1 - n : n], DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_find_holders(&s, chunk, zone, holders), CHOSEN);
        for (uint32_t at = 0; at < CHOSEN; at++)
            for (uint8_t i = 0; i < CHOSEN; i++)
                if (dsdn_equal32(holders[at], dsdn_node_at(&s, rows[i])->id)) order[c][at] = i;
    }
    dsdn_state_free(&s);
}

static void two_gateways_choose_alike(void **unused)
{
    (void)unused;
    static uint8_t one[CHOICES][CHOSEN], other[CHOICES][CHOSEN];
    static const uint32_t weights[CHOSEN] = {1, 3, 2, 1};
    uint32_t first[CHOSEN] = {0};
    choose_in_world(false, NULL, false, one);
    choose_in_world(true, NULL, false, other);
    assert_memory_equal(one, other, sizeof one);
    for (uint32_t c = 0; c < CHOICES; c++) {
        first[one[c][0]]++;
        assert_in_range(one[c][3], 0, 1); /* each zone comes once before one comes again */
    }
    for (uint32_t i = 0; i < CHOSEN; i++)
        assert_in_range(first[i], CHOICES * weights[i] / 7 - 35, CHOICES * weights[i] / 7 + 35);

    /* The nearest node comes first, unless it belongs to the file's owner. */
    choose_in_world(false, "zone-2", false, one);
    choose_in_world(false, "zone-2", true, other);
    for (uint32_t c = 0; c < CHOICES; c++) assert_true(one[c][0] == 2 && other[c][3] == 2);
}

/* The nearest node serves, here the one of our own zone. */
static void near_ones_first(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    answer_of(get);
    assert_int_equal(nodes[1].gets, 1);
    assert_int_equal(gets(), 1);
    dsdn_get_free(get);
    gateway_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_live_namesake_is_served),
        cmocka_unit_test(holders_in_order),
        cmocka_unit_test(near_ones_first),
        cmocka_unit_test(two_gateways_choose_alike),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
