/* watch.c: `dsdn watch`, and how it and `dsdn peers` find a daemon. */
#include "apps/dsdn/session.h"

#include "adapters/p2p/frame.h"
#include "services/host/control/client.h"
#include "services/host/control/control.h"
#include "services/host/control/feed.h"
#include "services/host/p2p/peers_file.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    uint64_t count;
} own;

static bool has_file(const char *dir, const char *name)
{
    char path[AGENT_PATH_LEN];
    return dir && snprintf(path, sizeof path, "%s/%s", dir, name) < (int)sizeof path && access(path, F_OK) == 0;
}

const char *options_daemon_dir(const struct options *o)
{
    static char coordinator[AGENT_PATH_LEN];
    if (o->data || o->home) return o->data;
    const char *const usual[] = {getenv("DSDN_NODE_DATA"), ".", "node", "validator", "ingress", "mirror",
                                 options_home(o, "coordinator", coordinator, sizeof coordinator) ? coordinator : NULL,
                                 "/var/lib/dsdn-node", "/var/lib/dsdn-coordinator", "/var/lib/dsdn-ingress", "/var/lib/dsdn-mirror",
                                 "/var/lib/dsdn-validator", "/var/lib/dsdn-host", "data"};
    const char *const marks[] = {CONTROL_SOCKET, PEERS_FILE};
    for (size_t m = 0; m < sizeof marks / sizeof *marks; m++)
        for (size_t i = 0; i < sizeof usual / sizeof *usual; i++) {
            if (!has_file(usual[i], marks[m])) continue;
            fprintf(stderr, "using --data %s\n", usual[i]);
            return usual[i];
        }
    return NULL;
}

struct printer {
    const struct options *options;
    uint64_t printed;
    int failure; /* errno */
};

static void print_plain(const char *text)
{
    char plain[256];
    peer_text((struct dsdn_view){(const uint8_t *)text, text ? strlen(text) : 0}, plain, sizeof plain);
    fputs(plain, stdout);
}

static void print_value(const json_t *value)
{
    if (json_is_integer(value)) printf("%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value)) fputs(json_is_true(value) ? "yes" : "no", stdout);
    if (json_is_string(value)) print_plain(json_string_value(value));
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (i) putchar(',');
        print_value(json_array_get(value, i));
    }
}

static void print_line(const json_t *message)
{
    const char *key;
    json_t *value;
    print_value(json_object_get(message, "number"));
    putchar(' ');
    print_value(json_object_get(message, "topic"));
    json_object_foreach((json_t *)message, key, value) {
        if (strcmp(key, "topic") == 0 || strcmp(key, "run") == 0 || strcmp(key, "number") == 0) continue;
        putchar(' ');
        print_plain(key);
        putchar('=');
        print_value(value);
    }
}

static bool on_message(void *self, const json_t *message)
{
    struct printer *p = self;
    FILE *out = answer_stream();
    if (answer_is_json())
        (void)json_dumpf(message, out, JSON_COMPACT | JSON_ENSURE_ASCII);
    else
        print_line(message);
    if (fputc('\n', out) == EOF || fflush(out) != 0) p->failure = errno;
    return !p->failure && ++p->printed != own.count;
}

static void on_notice(void *self, const char *text)
{
    (void)self;
    fprintf(stderr, "%s\n", text);
}

/* The follower's callbacks get the client as their object, so this one cannot be passed. */
static struct feed *own_feed;

static void on_event(void *client, const struct dsdn_follow_event *event)
{
    (void)client;
    feed_add_event(own_feed, event);
}

/* False: the watch is over. */
static bool print_own_feed(struct printer *p, uint64_t *next)
{
    struct dsdn_text t;
    struct dsdn_json_document message;
    bool more = true;
    dsdn_text_init(&t, 4096, 0);
    if (*next < feed_first(own_feed)) *next = feed_first(own_feed);
    for (; more && *next < feed_next(own_feed); ++*next) {
        feed_write(own_feed, *next, &t);
        const char *object = t.failed ? NULL : strchr(t.bytes, '{');
        if (!object || dsdn_json_load(&message, object, strlen(object), NULL)) continue;
        more = on_message(p, message.root);
        dsdn_json_unload(&message);
    }
    dsdn_text_free(&t);
    return more;
}

static int watch_log(struct printer *p, struct dsdn_error *error)
{
    struct session s;
    uint64_t run = 0, next = 1;
    if (p->options->offset) return dsdn_fail(error, DSDN_E_USAGE, "--from needs a daemon: name its data directory with --data");
    if (getrandom(&run, sizeof run, 0) < 0) return dsdn_fail_errno(error, errno, "random bytes");
    own_feed = feed_new(run);
    if (!own_feed) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the feed");
    int rc = session_begin(&s, p->options, AGENT_READS, error);
    if (!rc) s.client->follower.options.event = on_event;
    if (!rc && s.client->peers.p2p) feed_follow_soft(own_feed, s.client->peers.p2p->soft);
    while (!rc && print_own_feed(p, &next)) rc = agent_turn(s.client, 100, error);
    rc = session_close(&s, rc);
    feed_free(own_feed);
    return rc;
}

static int command_watch(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct printer p = {.options = options};
    const struct control_watcher watcher = {p.options->offset, on_message, on_notice, &p};
    const char *dir = options_daemon_dir(p.options);
    (void)arguments;
    int rc = dir ? control_watch(dir, &watcher, error) : dev_choose_home(options, error);
    if (!rc && !dir) rc = watch_log(&p, error);
    return !rc && p.failure ? dsdn_fail_errno(error, p.failure, "writing to standard output") : rc;
}

/* ---- the command line ---- */

static const struct cli_option watch_options[] = {
    {"from", 0, CLI_NUMBER, "NUMBER", AT(offset), 1, INT64_MAX,
     .doc = "start at this message of a daemon's feed (default: the next new one)"},
    {"count", 0, CLI_NUMBER, "N", CLI_OWN(own, count), 1, INT64_MAX, .doc = "exit after this many messages"},
    {.name = NULL}};

const struct cli_command watch_command = {
    .name = "watch",
    .usage = "watch [--data DIR] [--from NUMBER] [--count N] [--json]",
    .doc = "Prints a daemon's feed: batches that are soft, withdrawn, applied, rolled back and settled, its number of peers, and\n"
           "partitions.  Without a daemon it follows the log itself.",
    .options = {watch_options, daemon_data_option, NETWORK_OPTIONS},
    .own = &own,
    .run = command_watch,
};
