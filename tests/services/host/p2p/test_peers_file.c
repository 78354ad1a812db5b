/* Real peers on loopback, their peers.dat, and `dsdn peers reset`. */
#include "log/io.h"
#include "net/clock.h"
#include "services/host/control/peer_requests.h"
#include "services/host/p2p/discovery.h"
#include "services/host/p2p/peers_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static char dir[] = "/tmp/dsdn-peers-XXXXXX", said[4096], hub_address[IP_TEXT_CAP];
static struct p2p *hub;
static bool warned_of_unsaved_book;

static void on_line(void *self, const char *line, size_t len)
{
    (void)self;
    (void)snprintf(said + strlen(said), sizeof said - strlen(said), "%.*s", (int)len, line);
    if (strstr(said, "make the address book writable")) warned_of_unsaved_book = true;
}

static const struct dsdn_lines lines = {.fd = 2, .most = DSDN_ERROR_LINE, .also = on_line};

static const char *path_of(const char *suffix)
{
    static char path[100];
    (void)snprintf(path, sizeof path, "%s/" PEERS_FILE "%s", dir, suffix);
    return path;
}

static struct p2p *open_client(uint8_t network, const char *const *static_peers)
{
    const struct p2p_options options = {.dir = dir, .genesis = {network}, .class_ = CLASS_NONE, .static_peers = static_peers};
    struct p2p *p;
    said[0] = 0;
    assert_int_equal(p2p_open(&options, &lines, &p, NULL), 0);
    return p;
}

static void link_to_hub(struct p2p *p)
{
    for (uint64_t end_ms = clock_ticks() + 60000; !swarm_count(p->swarm); (void)p2p_turn(hub, 1)) {
        assert_true(clock_ticks() < end_ms);
        (void)p2p_turn(p, 1);
    }
}

static void link_and_close(struct p2p *p)
{
    link_to_hub(p);
    p2p_close(p);
}

static void assert_saved(uint32_t successes)
{
    struct book book;
    assert_int_equal(peers_file_load(path_of(""), &book, NULL), 0);
    assert_int_equal(book.cnt, 1);
    assert_int_equal(book.entries[0]->successes, successes);
    book_clear(&book);
}

static void the_book_is_saved_at_exit_and_survives_damage(void **state)
{
    const char *const static_peers[] = {"no such peer", hub_address, NULL};
    (void)state;
    link_and_close(open_client(1, static_peers));
    assert_non_null(strstr(said, "skipped the static peer no such peer"));
    assert_saved(1);

    /* What a crash in the middle of a save leaves behind. */
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, path_of(".tmp"), "DSDNPE", 6, NULL), 0);
    link_and_close(open_client(1, NULL));
    assert_saved(2);

    assert_int_equal(truncate(path_of(""), 200), 0);
    link_and_close(open_client(1, static_peers + 1));
    assert_non_null(strstr(said, "the checksum of the address book is wrong; starting with an empty address book"));
    assert_int_equal(unlink(path_of(".bad")), 0);
    assert_saved(1);

    struct p2p *p = open_client(2, NULL);
    assert_non_null(strstr(said, "it belongs to another network"));
    assert_int_equal(discovery_book(p->discovery)->cnt, 0);
    p2p_close(p);
}

static void a_reset_empties_the_book_and_lifts_bans(void **state)
{
    static struct host host;
    const char *const static_peers[] = {hub_address, NULL};
    const uint8_t *key = hub->options.key->public_key;
    struct p2p *p = host.p2p = open_client(1, static_peers);
    struct dsdn_text reply;
    (void)state;
    link_to_hub(p);
    swarm_ban(swarm_find(p->swarm, key), "test");
    assert_true(swarm_is_banned(p->swarm, key, NULL));
    assert_int_equal(discovery_book(p->discovery)->cnt, 1);

    dsdn_text_init(&reply, 4096, 0);
    dsdn_text_open(&reply, '{');
    assert_int_equal(peers_answer(&host, &(struct request){.name = "reset"}, &reply, NULL), 0);
    assert_false(swarm_is_banned(p->swarm, key, NULL));
    assert_int_equal(discovery_book(p->discovery)->cnt, 0);
    dsdn_text_free(&reply);
    p2p_close(p);
    assert_int_equal(unlink(path_of("")), 0);
}

static int set_up(void **state)
{
    static char hub_dir[sizeof dir + 8];
    (void)state;
    if (dsdn_sign_self_test(NULL) || !mkdtemp(dir)) return 1;
    (void)snprintf(hub_dir, sizeof hub_dir, "%s/none", dir); /* it cannot save, and runs all the same */
    const struct p2p_options options = {.dir = hub_dir, .listen = "127.0.0.1:0", .genesis = {1}, .role = ROLE_STORAGE};
    if (p2p_open(&options, &lines, &hub, NULL)) return 1;
    const struct ip_port address = listener_address(hub->listener);
    (void)ip_format(&address, hub_address);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    p2p_close(hub);
    (void)unlink(path_of(".bad"));
    (void)unlink(path_of(".lock"));
    (void)rmdir(dir);
    return !warned_of_unsaved_book;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_reset_empties_the_book_and_lifts_bans),
                                       cmocka_unit_test(the_book_is_saved_at_exit_and_survives_damage)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
