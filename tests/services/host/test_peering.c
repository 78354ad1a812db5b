/* link: --wrap=lan_search */
/* dsdn.toml, network files, and what --join makes of them (services/host/p2p/config.h and peering.h). */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "services/host/p2p/lan_search.h"
#include "services/host/p2p/peering.h"
#include "tests/support/fail_call.h"

#define ONES   "1111111111111111111111111111111111111111111111111111111111111111"
#define TWOS   "2222222222222222222222222222222222222222222222222222222222222222"
#define DAY_MS 86400000ull

static struct path dir;
static struct peering g;
static struct dsdn_error error;

static int begin(void **unused)
{
    (void)unused;
    dir = scratch_make();
    return setenv("DSDN_NETWORKS", dir.text, 1);
}

static int end(void **unused)
{
    (void)unused;
    peering_free(&g);
    scratch_remove(&dir);
    return 0;
}

static void put(const char *name, const char *text)
{
    char path[CONFIG_PATH_CAP];
    assert_int_equal(config_path(dir.text, name, path, NULL), 0);
    assert_int_equal(dsdn_io_write_file(&dsdn_io_system, path, text, strlen(text), NULL), 0);
}

static int resolve(enum peering_program program, struct peering_options o)
{
    peering_free(&g);
    return peering_resolve(&g, &o, program, dir.text, &error);
}

static void expect_words(const char *words)
{
    if (!strstr(error.message, words)) fail_msg("no \"%s\" in \"%s\"", words, error.message);
}

static int parse(const char *text, size_t len)
{
    struct config c = {.role = NULL};
    int rc = config_parse((struct dsdn_view){(const uint8_t *)text, len}, "f", CONFIG_SETTINGS, &c, &error);
    config_free(&c);
    return rc;
}

static const char *ticket(uint8_t genesis, uint64_t height, uint64_t age_ms)
{
    static char text[TICKET_TEXT_CAP];
    struct ticket t = {.header = {height, {5}, clock_time() - age_ms}, .checkpoint = {height / 10, {6}}, .peer_cnt = 1};
    memset(t.genesis, genesis, 32);
    memset(t.peers[0].key, 0x22, 32);
    (void)snprintf(t.peers[0].address, TICKET_ADDRESS_CAP, "127.0.0.1:%u", (unsigned)height);
    assert_int_equal(ticket_format(&t, text, NULL), 0);
    return text;
}

static struct follower_options trust(struct follower_options follower)
{
    peering_trust(&g, &follower);
    return follower;
}

static void every_key_has_an_effect(void **unused)
{
    (void)unused;
    put("dsdn.toml", "\xef\xbb\xbf[bootstrap]\r\nrole = 'storage-compute'\r\nnode_class = \"datacenter\"\r\nport = 4_000\r\nnetwork_id = 'net'\r\n"
                     "dns_seeds = ['seed.example.org']\r\nstatic_peers = ['10.0.0.1', # a comment\r\n'10.0.0.2:7']\r\npeers_file = 'book'\r\n"
                     "max_outbound_connections = 3\r\nmax_inbound_connections = 4\r\ndns_resolve_timeout_secs = 5\r\npeer_connect_timeout_secs = 6\r\n"
                     "[network]\ngenesis = '" ONES "'\ntrusted_header = '9:" TWOS "'\ncheckpoint = '8:" ONES "'\nvalidators = ['" TWOS "']\n"
                     "[peers]\nhost = '10.0.0.9'\naddress = 'me.example.org'\nhistory = 'all'\nserve_mbit = 7\nstrangers = 8\n"
                     "relay_mbit = 'off'\n");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    struct p2p_options o = peering_p2p_options(&g, NULL);
    assert_true(g.joined && o.role == ROLE_STORAGE && o.class_ == CLASS_DATACENTER && o.genesis[31] == 0x11);
    assert_string_equal(o.listen, "10.0.0.9:4000");
    assert_string_equal(o.name, "net");
    assert_string_equal(o.address, "me.example.org");
    assert_string_equal(o.dns_seeds[0], "seed.example.org");
    assert_string_equal(o.static_peers[1], "10.0.0.2:7");
    assert_string_equal(o.peers_file, "book");
    assert_true(!o.dns_seeds[1] && !o.static_peers[2] && o.outbound_max == 3 && o.inbound_max == 4 && o.dns_ms == 5000 && o.connect_ms == 6000);
    assert_true(o.history_days == P2P_HISTORY_ALL && o.serve_mbit == 7 && o.strangers_kib == 8 && o.relay_mbit == CONFIG_RATE_OFF);
    struct follower_options f = trust((struct follower_options){.url = NULL});
    assert_true(f.pin_height == 9 && f.pin_hash[0] == 0x22 && f.start.pinned.sequence == 8 && f.start.pinned.root[0] == 0x11);
    assert_true(f.start.validator_cnt == 1 && f.start.validators[0][31] == 0x22 && f.start.whole_history);

    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.listen = "[::1]:5", .address = "10.1.1.1", .history_days = 2, .serve_mbit = 1}), 0);
    o = peering_p2p_options(&g, NULL);
    assert_string_equal(o.listen, "[::1]:5");
    assert_string_equal(o.address, "10.1.1.1");
    assert_true(o.history_days == 2 && o.serve_mbit == 1 && o.strangers_kib == 8);
    assert_int_equal(resolve(PEERING_VALIDATOR, (struct peering_options){.join = NULL}), DSDN_E_USAGE);
    expect_words("this program's role is \"validator\"");
}

static void has_defaults_for_each_program(void **unused)
{
    const struct peering_options join = {.join = "127.0.0.1"};
    (void)unused;
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_false(g.joined);
    assert_int_equal(resolve(PEERING_NODE, join), 0);
    assert_string_equal(peering_p2p_options(&g, NULL).listen, "*:45831");
    assert_int_equal(peering_p2p_options(&g, NULL).history_days, 30);
    assert_int_equal(peering_p2p_options(&g, NULL).class_, CLASS_REGULAR);
    assert_int_equal(resolve(PEERING_COORDINATOR, join), 0);
    assert_int_equal(peering_p2p_options(&g, NULL).history_days, P2P_HISTORY_ALL);
    assert_int_equal(resolve(PEERING_CLIENT, join), 0);
    assert_null(peering_p2p_options(&g, NULL).listen);
    assert_int_equal(peering_p2p_options(&g, NULL).history_days, P2P_HISTORY_NONE);
    put("dsdn.toml", "bootstrap.node_class = 'reguler'");
    assert_int_equal(resolve(PEERING_VALIDATOR, join), 0);
    assert_int_equal(peering_p2p_options(&g, NULL).class_, CLASS_NONE);
    put("dsdn.toml", "node.zone = 'a'");
    assert_int_equal(resolve(PEERING_BOOTSTRAP, join), DSDN_E_USAGE);
    expect_words("zone");
}

static void errors_have_line_and_column(void **unused)
{
    static const char *const cases[][2] = {
        {"[bootstrap]\n\n  prot = 1", "f:3:3: unknown key \"prot\"; did you mean port?"},
        {"[bootstrp]", "f:1:2: unknown table \"bootstrp\"; did you mean bootstrap?"},
        {"port = 1", "f:1:1: port belongs in the table [bootstrap]"},
        {"[[bootstrap]]", "bootstrap must be a table"},
        {"[bootstrap]\nport = 65536", "f:2:8: port must be a number from 1 to 65535"},
        {"[bootstrap]\nport = 0", "f:2:8: port must be"},
        {"[bootstrap]\nport = 4294967297", "f:2:8: port must be"},
        {"[bootstrap]\nport = '1'", "f:2:8: port must be"},
        {"[bootstrap]\nport = 1\nport = 2", "f:3:"},
        {"[bootstrap]\nrole = 'storage'", "f:2:8: role must be \"storage-compute\", "},
        {"[bootstrap]\nstatic_peers = 'a'", "f:2:16: static_peers must be an array of strings"},
        {"[bootstrap]\nstatic_peers = ['a',\n ['b']]", "f:3:2: static_peers must be"},
        {"[bootstrap]\nnetwork_id = \"a\\u0000b\"", "f:2:14: network_id must be"},
        {"[bootstrap]\n\"\\u001b[2J\" = 1", "unknown key \"?[2J\""},
        {"[bootstrap]\nnetwork_id = \"a", "f:2:"},
        {"[network]\ngenesis = '11'", "f:2:11: genesis must be"},
        {"[network]\ncheckpoint = ':" ONES "'", "f:2:14: checkpoint must be"},
        {"[peers]\nhistory = 'none'", "f:2:11: history must be"},
        {"[peers.more]", "unknown key \"more\""},
        {"\xff\xfe[", "f:1:1: "},
        {"[#", "f:1:"},
        {"[[=]]", "f:1:"},
        {"a = [}", "f:1:"},
        {"a = {b = }", "f:1:"},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse(cases[i][0], strlen(cases[i][0])), DSDN_E_USAGE);
        expect_words(cases[i][1]);
    }
}

static void limits_size_and_depth(void **unused)
{
    static char text[CONFIG_MAX + 2];
    (void)unused;
    memset(text, '\n', CONFIG_MAX + 1);
    assert_int_equal(parse(text, CONFIG_MAX), 0);
    put("dsdn.toml", text);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), DSDN_E_USAGE);
    expect_words("larger than 64 KiB");
    memset(text, '[', CONFIG_MAX);
    text[0] = 'a', text[1] = '=';
    assert_int_equal(parse(text, CONFIG_MAX), DSDN_E_USAGE);
    for (size_t i = 0; i < CONFIG_MAX; i++) text[i] = i % 2 ? '.' : 'a';
    text[CONFIG_MAX - 3] = '=', text[CONFIG_MAX - 2] = '1';
    assert_int_equal(parse(text, CONFIG_MAX - 1), DSDN_E_USAGE);
    expect_words("f:1:258: too many dotted keys");
    char *at = stpcpy(text, "[bootstrap] # it's\nstatic_peers = ['''a'''', \"\\\"\", ");
    for (int i = 0; i < 2000; i++) at += sprintf(at, "'10.0.%d.%d', ", i / 256, i % 256);
    assert_int_equal(parse(text, (size_t)(stpcpy(at, "]") - text)), 0);
}

static void remembers_the_first_start(void **unused)
{
    (void)unused;
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(1, 500, 0), .listen = "127.0.0.1:0", .datacenter = true}), 0);
    assert_true(config_set(&g.config.label, "a \"b\" \\ \xc3\xa9"));
    assert_int_equal(peering_save(&g, 4000, &error), 0);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    struct p2p_options o = peering_p2p_options(&g, NULL);
    assert_true(g.joined && !g.is_first && o.genesis[0] == 1 && o.class_ == CLASS_DATACENTER);
    assert_string_equal(o.listen, "127.0.0.1:4000");
    assert_string_equal(o.static_peers[0], TWOS "@127.0.0.1:500");
    assert_string_equal(g.config.label, "a \"b\" \\ \xc3\xa9");
    assert_int_equal(trust((struct follower_options){.url = "da"}).pin_height, 500);

    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(1, 900, 0)}), 0);
    assert_true(g.config.header.height == 900 && g.config.checkpoint.sequence == 90 && g.dialed.static_peers.cnt == 2);
    assert_int_equal(peering_save(&g, 5000, &error), 0); /* the file is the operator's now */
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(1, 100, 0)}), 0);
    assert_true(g.config.header.height == 500 && g.config.checkpoint.sequence == 50 && g.config.port == 4000);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(2, 900, 0)}), DSDN_E_WRONG_GENESIS);
    expect_words("another network (genesis 02020202)");
}

static void an_old_header_is_kept_from_a_celestia_node(void **unused)
{
    (void)unused;
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(1, 500, 6 * DAY_MS)}), 0);
    assert_int_equal(trust((struct follower_options){.url = "da"}).pin_height, 500);
    assert_int_equal(trust((struct follower_options){.pin_height = 7}).pin_height, 7);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = ticket(1, 500, 7 * DAY_MS)}), 0);
    assert_int_equal(trust((struct follower_options){.url = "da"}).pin_height, 0);
    assert_int_equal(trust((struct follower_options){.url = NULL}).pin_height, 500);
}

static void joins_by_name(void **unused)
{
    (void)unused;
    put("alpha.toml", "bootstrap.network_id = 'alpha'\nbootstrap.dns_seeds = ['a.example.org']\nnetwork.genesis = '" ONES "'");
    put("beta.toml", "bootstrap.dns_seeds = ['b.example.org']");
    put("gamma.toml", "bootstrap.port = 1");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "delta"}), DSDN_E_USAGE);
    expect_words("unknown network \"delta\": the known ones are alpha, beta, gamma");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "beta"}), DSDN_E_USAGE);
    expect_words("has no genesis");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "gamma"}), DSDN_E_USAGE);
    expect_words("gamma.toml:1:11: unknown key \"port\"");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "../alpha"}), DSDN_E_USAGE);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "alpha"}), 0);
    assert_true(g.config.genesis[0] == 0x11 && g.dialed.dns_seeds.cnt == 1);
    assert_int_equal(peering_save(&g, P2P_PORT, &error), 0);

    put("alpha.toml", "bootstrap.dns_seeds = ['new.example.org']\nnetwork.genesis = '" ONES "'");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_int_equal(g.dialed.dns_seeds.cnt, 2);
    put("alpha.toml", "bootstrap.dns_seeds = ['new.example.org']\nnetwork.genesis = '" TWOS "'");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_int_equal(g.dialed.dns_seeds.cnt, 1);
}

static void added_peers_survive_a_restart(void **unused)
{
    (void)unused;
    put("dsdn.toml", "bootstrap.static_peers = ['10.0.0.1']");
    assert_int_equal(config_add(dir.text, false, "10.0.0.2:7", NULL), 0);
    assert_int_equal(config_add(dir.text, false, "10.0.0.2:7", NULL), 0);
    assert_int_equal(config_add(dir.text, false, ONES "@host", NULL), 0);
    assert_int_equal(config_add(dir.text, true, "seed.example.org", NULL), 0);
    assert_int_equal(config_add(dir.text, false, "11@host", NULL), DSDN_E_USAGE);
    assert_int_equal(config_add(dir.text, true, "a\"\n", NULL), DSDN_E_USAGE);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_true(g.dialed.static_peers.cnt == 3 && g.dialed.dns_seeds.cnt == 1 && g.config.static_peers.cnt == 1);
}

static void mainnet_has_one_port(void **unused)
{
    const struct peering_fetch fetch = {.timeout_ms = 1};
    (void)unused;
    assert_int_equal(resolve(PEERING_BOOTSTRAP, (struct peering_options){.network = "mainnet", .listen = "127.0.0.1:45832"}), 0);
    assert_int_equal(peering_genesis(&g, NULL, &fetch, &error), DSDN_E_USAGE);
    expect_words("must be 45831");
    assert_int_equal(resolve(PEERING_BOOTSTRAP, (struct peering_options){.network = "mainnet", .listen = "127.0.0.1:45831"}), 0);
    assert_int_equal(peering_genesis(&g, NULL, &fetch, &error), 0);
}

static void each_number_and_string_has_its_limit(void **unused)
{
    static const struct {
        const char *key;
        int most;
        bool is_string;
    } cases[] = {{"bootstrap.port", 65535, false},
                 {"bootstrap.max_outbound_connections", 64, false},
                 {"bootstrap.max_inbound_connections", 10000, false},
                 {"bootstrap.dns_resolve_timeout_secs", 600, false},
                 {"bootstrap.peer_connect_timeout_secs", 600, false},
                 {"peers.history", 36500, false},
                 {"peers.serve_mbit", 1000000, false},
                 {"peers.relay_mbit", 1000000, false},
                 {"peers.strangers", 1000000, false},
                 {"node.capacity_gib", 1 << 24, false},
                 {"bootstrap.network_id", NETWORK_NAME_CAP - 1, true},
                 {"bootstrap.peers_file", 255, true},
                 {"peers.host", 255, true},
                 {"peers.address", TICKET_ADDRESS_CAP - 1, true},
                 {"node.zone", 255, true},
                 {"node.label", 255, true}};
    char text[512];
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const int values[] = {0, 1, cases[i].most, cases[i].most + 1};
        for (size_t k = 0; k < 4; k++) {
            int len = cases[i].is_string
                          ? snprintf(text, sizeof text, "%s = '%*s'", cases[i].key, values[k], "")
                          : snprintf(text, sizeof text, "%s = %d", cases[i].key, values[k]);
            assert_int_equal(parse(text, (size_t)len), k == 1 || k == 2 ? DSDN_OK : DSDN_E_USAGE);
        }
    }
}

static void values_of_the_wrong_form_are_refused(void **unused)
{
    static const char *const texts[] = {
        "peers.history = 'off'",
        "peers.relay_mbit = 'all'",
        "peers.transports = ['udp']",
        "peers.transports = 'tcp'",
        "peers.mdns = ' or '",
        "peers.host = \"\\u007f\"",
        "peers.host = \"\\u001f\"",
        "bootstrap.dns_seeds = ['']",
        "network.validators = ['11']",
        "network.validators = 1",
        "network.trusted_header_time_ms = 0",
        "network.checkpoint = '1'",
        "network.checkpoint = '1:11'",
        ("network.genesis = '" ONES "1'"),
        ("network.trusted_header = '0:" ONES "'"),
        "network.genesis = '0000000000000000000000000000000000000000000000000000000000000000'"};
    (void)unused;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(parse(texts[i], strlen(texts[i])), DSDN_E_USAGE);
        expect_words(" must be ");
    }
    assert_int_equal(config_add(dir.text, true, ONES "@host", NULL), DSDN_E_USAGE);
    assert_int_equal(config_save(sub(&dir, "f").text, CONFIG_SETTINGS, &(struct config){.port = 65536}, NULL),
                     DSDN_E_USAGE);
    assert_int_equal(scratch_count(dir.text), 0);
}

static void a_key_without_effect_is_refused(void **unused)
{
    static const enum peering_program programs[] = {PEERING_NODE, PEERING_VALIDATOR, PEERING_BOOTSTRAP,
                                                    PEERING_CLIENT};
    static const struct {
        const char *text;
        size_t accepting; /* the first programs */
    } cases[] = {{"node.zone = 'a'", 1},          {"node.label = 'a'", 1},
                 {"node.capacity_gib = 1", 1},    {"bootstrap.node_class = 'reguler'", 4},
                 {"peers.history = 1", 2},        {"peers.strangers = 1", 2},
                 {"bootstrap.port = 1", 3},       {"peers.host = 'a'", 3},
                 {"peers.address = 'a.test'", 3}, {"bootstrap.max_inbound_connections = 1", 3},
                 {"peers.mdns = 'on'", 3},        {"peers.port_mapping = 'on'", 3},
                 {"peers.serve_mbit = 1", 4}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        put("dsdn.toml", cases[i].text);
        for (size_t k = 0; k < 4; k++)
            assert_int_equal(resolve(programs[k], (struct peering_options){.join = NULL}),
                             k < cases[i].accepting ? DSDN_OK : DSDN_E_USAGE);
    }
}

static void options_are_checked_and_saved(void **unused)
{
    static const struct peering_options wrong[] = {
        {.listen = "a"},    {.listen = ":1"}, {.listen = "a:x"},     {.listen = "a:65536"},
        {.address = "a b"}, {.mdns = "yes"},  {.port_mapping = "no"}};
    const struct peering_options first = {.listen = "a:65535",
                                          .network = "net",
                                          .mdns = "on",
                                          .port_mapping = "off",
                                          .history_days = P2P_HISTORY_ALL,
                                          .relay_mbit = CONFIG_RATE_OFF,
                                          .strangers_kib = 3};
    (void)unused;
    assert_int_equal(resolve(PEERING_NODE, first), 0);
    assert_true(config_list_add(&g.config.transports, "tcp") &&
                config_list_add(&g.config.transports, "relay"));
    assert_int_equal(peering_save(&g, 1, &error), 0);
    assert_false(g.is_first || peering_is_bootstrap(dir.text));
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.network = "net"}), 0);
    struct p2p_options o = peering_p2p_options(&g, NULL);
    assert_true(o.mdns == P2P_ON && o.port_mapping == P2P_OFF && o.ways == (1 << WAY_TCP | 1 << WAY_RELAY));
    assert_true(o.history_days == P2P_HISTORY_ALL && o.relay_mbit == CONFIG_RATE_OFF && o.strangers_kib == 3);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.mdns = "auto"}), 0);
    assert_int_equal(peering_p2p_options(&g, NULL).mdns, P2P_AUTO);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.network = "other"}),
                     DSDN_E_WRONG_GENESIS);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(resolve(PEERING_NODE, wrong[i]), DSDN_E_USAGE);
}

static void a_network_file_replaces_what_it_names(void **unused)
{
    (void)unused;
    put("dsdn.toml",
        "[network]\ntrusted_header = '9:" ONES "'\ncheckpoint = '0:" ONES "'\nvalidators = ['" ONES "']");
    put("alpha.toml", "[network]\ngenesis = '" ONES "'\ntrusted_header = '9:" TWOS "'\ncheckpoint = '0:" TWOS
                      "'\nvalidators = ['" TWOS "']");
    for (int named = 0; named < 2; named++) {
        uint8_t byte = named ? 0x22 : 0x11;
        assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = "localhost",
                                                                        .network = named ? "alpha" : NULL}),
                         0);
        struct follower_options f = trust((struct follower_options){.url = NULL});
        assert_true(f.pin_hash[0] == byte && f.start.pinned.root[0] == byte && !f.start.whole_history);
        assert_true(f.start.validator_cnt == 1 && f.start.validators[0][0] == byte);
    }
    put("alpha.toml", "");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.network = "alpha"}), DSDN_E_USAGE);
    expect_words("has no genesis");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void values_of_the_wrong_type_are_refused(void **unused)
{
    static const char *const lines[] = {
        "peers.host = 1",
        "peers.mdns = true",
        "peers.transports = [1]",
        "network.validators = [1]",
        "network.genesis = 1",
        "network.trusted_header = 1",
        "network.checkpoint = 1",
        ("network.trusted_header = '0:" ONES "'"),
        ("network.checkpoint = '000000000000000000000001:" ONES "'"),
        ("peers.mdns = '" ONES "'"),
        "network.genesis = '111111111111111111111111111111111111111111111111111111111111111g'"};
    static char large[CONFIG_MAX + 1];
    (void)unused;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        assert_int_equal(parse(lines[i], strlen(lines[i])), DSDN_E_USAGE);
        expect_words("must be");
    }
    assert_int_equal(parse(memset(large, ' ', sizeof large), CONFIG_MAX), 0);
    assert_int_equal(parse(large, sizeof large), DSDN_E_USAGE);
    assert_int_equal(parse("\"~\\u007f\" = 1", 13), DSDN_E_USAGE);
    expect_words("\"~?\"");
}

static void roles_classes_and_numbers_are_read_back(void **unused)
{
    (void)unused;
    assert_int_equal(resolve(PEERING_BOOTSTRAP, (struct peering_options){.join = NULL}), 0);
    assert_true(g.joined && !peering_save(&g, 7, NULL) && peering_is_bootstrap(dir.text));
    assert_int_equal(config_save(sub(&dir, "dsdn.toml").text, CONFIG_SETTINGS,
                                 &(struct config){.history_days = 5, .relay_mbit = 6}, NULL),
                     0);
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_true(g.config.history_days == 5 && g.config.relay_mbit == 6);
    put("dsdn.toml", "[bootstrap]\nrole = 'bootstrap'\nzone = 1\n");
    assert_false(peering_is_bootstrap(dir.text));
    put("dsdn.toml", "[bootstrap]\nnode_class = 'reguler'\n");
    assert_int_equal(resolve(PEERING_NODE, (struct peering_options){.join = NULL}), 0);
    assert_int_not_equal(peering_p2p_options(&g, NULL).class_, CLASS_DATACENTER);
}

INSTEAD(int, lan_search, (struct config * c, ERROR))
{
    return (void)c, dsdn_fail(why, DSDN_E_NOT_FOUND, "no neighbour");
}

static void the_lan_is_searched_until_a_peer_is_saved(void **unused)
{
    const struct peering_options lan = {.join = "lan"};
    (void)unused;
    assert_int_equal(resolve(PEERING_NODE, lan), DSDN_E_NOT_FOUND);
    put("dsdn.toml", "[bootstrap]\n");
    assert_int_equal(resolve(PEERING_NODE, lan), DSDN_E_NOT_FOUND);
    put("dsdn.toml", "[bootstrap]\nstatic_peers = ['127.0.0.1']\n");
    assert_int_equal(resolve(PEERING_NODE, lan), 0);
}

static void a_given_genesis_names_the_network_and_fixes_the_port_of_mainnet(void **unused)
{
    static const uint8_t zero[32], key[32] = {1};
    const struct dsdn_ev_genesis_declared declared = {.network_id = {(const uint8_t *)"main", 4},
                                                      .da_namespace = zero,
                                                      .da_start_hash = zero,
                                                      .version_major = 1,
                                                      .chain_profile = DSDN_PROFILE_MAINNET,
                                                      .coordinator = key,
                                                      .tss_transcript = zero};
    struct path file = sub(&dir, "given.json");
    struct dsdn_genesis genesis;
    struct dsdn_text text;
    (void)unused;
    dsdn_text_init(&text, 1 << 16, 0);
    if (dsdn_genesis_encode(&genesis, &declared, &error) || dsdn_genesis_write(&genesis, &text, &error))
        fail_msg("%s", error.message);
    put("given.json", text.bytes);
    dsdn_text_free(&text);
    dsdn_genesis_free(&genesis);
    assert_int_equal(resolve(PEERING_VALIDATOR, (struct peering_options){.listen = "127.0.0.1:5"}), 0);
    assert_int_equal(peering_genesis(&g, g.own_genesis, NULL, &error), DSDN_E_USAGE);
    expect_words("no peer to fetch it from");
    assert_int_equal(peering_genesis(&g, file.text, NULL, &error), DSDN_E_USAGE);
    expect_words("on mainnet the peer port");
    g.program = PEERING_NODE;
    assert_int_equal(peering_genesis(&g, file.text, NULL, &error), 0);
    g.program = PEERING_VALIDATOR;
    *g.listen = 0;
    assert_true(!peering_genesis(&g, file.text, NULL, &error) && !access(g.own_genesis, F_OK));
    assert_string_equal(g.config.network_id, "main");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_key_has_an_effect),
        TEST(has_defaults_for_each_program),
        TEST(errors_have_line_and_column),
        TEST(limits_size_and_depth),
        TEST(remembers_the_first_start),
        TEST(an_old_header_is_kept_from_a_celestia_node),
        TEST(joins_by_name),
        TEST(added_peers_survive_a_restart),
        TEST(mainnet_has_one_port),
        TEST(each_number_and_string_has_its_limit),
        TEST(values_of_the_wrong_form_are_refused),
        TEST(a_key_without_effect_is_refused),
        TEST(options_are_checked_and_saved),
        TEST(a_network_file_replaces_what_it_names),
        TEST(values_of_the_wrong_type_are_refused),
        TEST(roles_classes_and_numbers_are_read_back),
        TEST(the_lan_is_searched_until_a_peer_is_saved),
        TEST(a_given_genesis_names_the_network_and_fixes_the_port_of_mainnet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
