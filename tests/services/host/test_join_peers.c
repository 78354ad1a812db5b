/* Checkpoints from simulated peers, most of which lie. */
#include "tests/support/peer_net.h"

#include "tests/support/declared_days.h"

#include "services/host/join_peers.h"
#include "services/host/p2p/snapshots.h"

#include <zstd.h>

enum lie { HONEST, FALSE_PART, BOMB, FALSE_FILE, NO_MAGIC, FALSE_DECLARATION, FALSE_LIST, LONG_DECLARATIONS, HUGE, SILENT, STALLS, LEAVES, EMPTY };
enum { PARTS = 4, PART_ROWS = CHECKPOINT_PART / 72 };

struct peer {
    struct checkpoint_exchange exchange; /* first: the protocol's `self` */
    struct peer_host *host;
    enum lie lie;
    uint32_t parts, manifests;
};

static struct peer_net *links;
static struct peer peers[24], *newcomer = peers;
static struct swarm_protocol serving;
static struct join_round asking;
static struct join_found found;
static struct path partial;
static uint32_t killed_after; /* parts; 0: never */

static bool list(void *self, struct checkpoint_list *out)
{
    const struct peer *p = self;
    snapshots_list(&server, out);
    if (p->lie == EMPTY) out->cnt = 0;
    if (p->lie == HUGE) out->items[0].bytes = JOIN_FIRST_BYTES + 1;
    if (p->lie == FALSE_LIST) out->items[out->cnt++] = out->items[0];
    return true;
}

static uint64_t read_file(void *self, uint64_t sequence, bool declarations, uint64_t offset, uint8_t *out, size_t len)
{
    const struct peer *p = self;
    uint64_t size = snapshots_read(&server, sequence, declarations, offset, out, len);
    if (len && declarations && p->lie == FALSE_DECLARATION) out[size - 1] ^= 1;
    if (len && !declarations && p->lie == FALSE_FILE && offset == CHECKPOINT_PART) out[9] ^= 1;
    if (len && !declarations && p->lie == NO_MAGIC && !offset) out[0] ^= 1;
    return size;
}

static void serve(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    static uint8_t zeros[CHECKPOINT_PART + 4], packed[1024];
    struct peer *p = self;
    p->parts += m->kind == KIND_PART;
    p->manifests += m->kind == KIND_MANIFEST;
    dsdn_store32(zeros, DSDN_DECLARATIONS_MAX + 1);
    if (p->lie == SILENT || (p->lie == STALLS && m->kind == KIND_PART)) return;
    if (m->kind == KIND_DECLARATIONS && p->lie == LEAVES)
        swarm_disconnect(peer, BYE_SHUTDOWN, "");
    else if (m->kind == KIND_PART && (p->lie == FALSE_PART || p->lie == BOMB))
        swarm_respond(peer, m->kind, m->request, SWARM_OK,
                      (struct dsdn_view){packed, ZSTD_compress(packed, sizeof packed, zeros, CHECKPOINT_PART + (p->lie == BOMB), 1)});
    else if (m->kind == KIND_DECLARATIONS && p->lie == LONG_DECLARATIONS)
        swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){zeros, sizeof zeros});
    else
        checkpoint_serve(self, peer, m);
}

static struct peer *add_peer(enum lie lie, bool dialled)
{
    char address[32];
    struct peer *p = &peers[links->host_cnt];
    (void)snprintf(address, sizeof address, "11.%u.0.1", links->host_cnt);
    *p = (struct peer){.host = peer_net_add(links, address, NULL), .lie = lie};
    p->exchange = (struct checkpoint_exchange){.swarm = p->host->swarm, .list = list, .read = read_file, .self = p};
    need(swarm_add(p->host->swarm, p == newcomer ? &checkpoint_protocol : &serving, p, &error));
    if (p != newcomer) assert_non_null(dialled ? peer_net_link(newcomer->host, p->host) : peer_net_link(p->host, newcomer->host));
    return p;
}

static bool run(void *self, struct checkpoint_task *task)
{
    (void)self;
    checkpoint_start(&newcomer->exchange, task);
    while (!task->done && !(task->kind == KIND_PART && killed_after && task->have[killed_after - 1])) peer_net_run(links, 10);
    checkpoint_start(&newcomer->exchange, NULL);
    return task->done;
}

static int ask(void)
{
    return join_ask_peers(&asking, &follower, download.text, &found, &error);
}

static bool is_banned(const struct peer *p)
{
    return swarm_is_banned(newcomer->host->swarm, p->host->key.public_key, NULL);
}

static void gets_day(uint64_t day)
{
    need(ask());
    assert_true(found.checkpoint && found.declared.sequence == day * EVERY);
    assert_memory_equal(found.declared.root, checkpoints_find(&server, day * EVERY)->offered.declared.root, 32);
}

static int set_up(void **state)
{
    (void)state;
    days_open();
    links = peer_net_new(1);
    serving = checkpoint_protocol;
    serving.message = serve;
    serving.tick = NULL;
    partial = sub(&data, JOIN_PARTIAL);
    asking = (struct join_round){.run = run, .partial = partial.text};
    filler_rows = killed_after = 0;
    add_peer(HONEST, true);
    return 0;
}

static int tear_down(void **state)
{
    uint32_t cnt = links->host_cnt;
    (void)state;
    peer_net_free(links);
    for (uint32_t i = 0; i < cnt; i++) checkpoint_exchange_free(&peers[i].exchange);
    days_close();
    return 0;
}

static void pass_large_day(void)
{
    filler_rows = PARTS * PART_ROWS - 1000;
    pass_day(1, 7, 7);
    assert_int_equal(checkpoint_part_cnt(server.kept[0].offered.bytes), PARTS);
}

static void test_parts_from_several_and_after_a_kill(void **state)
{
    (void)state;
    pass_large_day();
    struct peer *a = add_peer(HONEST, true);
    killed_after = 2;
    assert_int_equal(ask(), DSDN_E_INTERRUPTED);
    killed_after = 0;
    struct peer *b = add_peer(HONEST, true);
    a->parts = 0;
    gets_day(1);
    assert_true(a->parts == 1 && b->parts == 1);
}

static void test_a_newer_checkpoint_does_not_restart_a_download(void **state)
{
    (void)state;
    pass_large_day();
    struct peer *a = add_peer(HONEST, true);
    killed_after = 2;
    assert_int_equal(ask(), DSDN_E_INTERRUPTED);
    killed_after = filler_rows = 0;
    pass_day(2, 7, 7);
    peer_net_run(links, 100);
    a->parts = 0;
    gets_day(1);
    assert_int_equal(a->parts, PARTS - 2);
    follower.height = server.kept[0].offered.height + 1; /* now it is of no use */
    gets_day(2);
}

/* Dialled peers are tried first, so each liar has had its turn. */
static void test_one_honest_peer_is_enough(void **state)
{
    static const enum lie lies[] = {FALSE_FILE, NO_MAGIC, FALSE_DECLARATION, FALSE_LIST, LONG_DECLARATIONS, FALSE_PART, BOMB};
    (void)state;
    pass_large_day();
    for (size_t i = 0; i < sizeof lies / sizeof *lies; i++) { /* alone, it is found out */
        struct peer *liar = add_peer(lies[i], true);
        (void)unlink(partial.text);
        assert_int_not_equal(ask(), 0);
        assert_true(is_banned(liar));
        assert_int_not_equal(access(download.text, F_OK), 0);
    }
    struct peer *forger = add_peer(FALSE_FILE, true), *huge = add_peer(HUGE, true), *silent = add_peer(SILENT, true);
    struct peer *stalling = add_peer(STALLS, true), *empty = add_peer(EMPTY, true), *honest = add_peer(HONEST, false);
    uint64_t begun_ms = links->now_ms;
    gets_day(1);
    assert_true(links->now_ms - begun_ms < JOIN_FIRST_MS);
    assert_false(is_banned(honest) || is_banned(huge) || is_banned(silent) || is_banned(stalling) || is_banned(empty));
    assert_true(forger->manifests == is_banned(forger) && !huge->manifests);
}

static void test_a_liar_is_named(void **state)
{
    char key[9];
    (void)state;
    pass_day(1, 7, 7);
    add_peer(EMPTY, true);
    dsdn_hex_encode(add_peer(FALSE_DECLARATION, false)->host->key.public_key, 4, key);
    assert_int_equal(ask(), DSDN_E_SIGNATURE);
    assert_true(strstr(error.message, key) && strstr(error.message, "11.2.0.1") && asking.answered && !asking.unfinished);
}

/* `answered` sends a newcomer to the genesis at once. */
static void test_not_everybody_can_deny_that_there_are_checkpoints(void **state)
{
    (void)state;
    pass_day(1, 7, 7);
    add_peer(EMPTY, false);
    assert_true(ask() && !asking.answered);
    add_peer(FALSE_DECLARATION, true);
    assert_true(ask() && !asking.answered);
    add_peer(LEAVES, true);
    assert_true(ask() && !asking.answered);
    add_peer(EMPTY, true);
    assert_true(ask() && asking.answered);
    follower.pinned = server.kept[0].offered.declared;
    assert_true(ask() && !asking.answered);
}

static void test_limits_double_only_when_they_stop_everybody(void **state)
{
    (void)state;
    pass_day(1, 7, 7);
    struct peer *p = add_peer(STALLS, true);
    uint64_t begun_ms = links->now_ms;
    assert_int_equal(ask(), DSDN_E_AGAIN);
    assert_in_range(links->now_ms - begun_ms, JOIN_FIRST_MS / 2, JOIN_FIRST_MS + 1000);
    assert_true(asking.unfinished && asking.patience.time_doublings == 1 && asking.patience.size_doublings == 0 && !asking.at_once);
    p->lie = HUGE;
    p->manifests = 0;
    assert_int_equal(ask(), DSDN_E_AGAIN);
    assert_true(!p->manifests && asking.patience.time_doublings == 1 && asking.patience.size_doublings == 1 && asking.at_once);
    assert_int_equal(ask(), DSDN_E_MALFORMED); /* its manifest is too short for that size */
    assert_true(is_banned(p));
}

static void test_steps_and_pin(void **state)
{
    (void)state;
    pass_day(1, 0x38, 0x3f);
    for (uint64_t day = 2; day < 6; day++) pass_day(day, 0x38, 0x38);
    add_peer(HONEST, true);
    gets_day(5);
    follower.pinned = checkpoints_find(&server, 4 * EVERY)->offered.declared;
    gets_day(4);
    assert_int_equal(unlink(partial.text), 0); /* as the switch to a checkpoint does */
    follower.pinned.sequence = 2 * EVERY; /* nobody has it any more */
    gets_day(5);
}

static void test_strangers_do_not_crowd_out_dialled_peers(void **state)
{
    struct checkpoint_survey *survey = calloc(1, sizeof *survey);
    struct checkpoint_task task = {.kind = KIND_CHECKPOINTS, .survey = survey, .timeout_ms = 1000};
    (void)state;
    for (int i = 0; i <= CHECKPOINT_SOURCES_INBOUND; i++) add_peer(HONEST, false);
    for (int i = 0; i <= CHECKPOINT_SOURCES - CHECKPOINT_SOURCES_INBOUND; i++) add_peer(HONEST, true);
    assert_true(run(NULL, &task));
    assert_int_equal(survey->cnt, CHECKPOINT_SOURCES);
    for (uint32_t i = 0; i < survey->cnt; i++) {
        assert_true(survey->sources[i].answered);
        assert_int_equal(swarm_find_id(newcomer->host->swarm, survey->sources[i].id)->outbound, i < CHECKPOINT_SOURCES - CHECKPOINT_SOURCES_INBOUND);
        for (uint32_t k = 0; k < i; k++) assert_int_not_equal(survey->sources[i].id, survey->sources[k].id);
    }
    free(survey);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {TEST(test_parts_from_several_and_after_a_kill),
                                       TEST(test_a_newer_checkpoint_does_not_restart_a_download),
                                       TEST(test_one_honest_peer_is_enough),
                                       TEST(test_a_liar_is_named),
                                       TEST(test_not_everybody_can_deny_that_there_are_checkpoints),
                                       TEST(test_limits_double_only_when_they_stop_everybody),
                                       TEST(test_steps_and_pin),
                                       TEST(test_strangers_do_not_crowd_out_dialled_peers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
