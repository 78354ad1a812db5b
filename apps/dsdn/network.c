/* network.c: `dsdn network status`. */
#include "apps/dsdn/session.h"

#include "client/tool.h"
#include "apps/dsdn/drift_report.h"
#include "client/operator/operator.h"
#include "client/operator/survey.h"
#include "net/channel/channel.h"
#include "services/host/control/client.h"

#include <sys/resource.h>
#include <unistd.h>

/* The limit decides how many nodes are asked at once. */
static void raise_file_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
}

static int print_status(struct session *s, const char *node, struct dsdn_error *error)
{
    struct network_view view = {.members = NULL};
    uint8_t id[32];
    int rc = node ? client_node_expand(session_state(s), NULL, node, id, error) : DSDN_OK;
    if (!rc) rc = client_survey(s->client, node ? id : NULL, &view, error);
    if (!rc) rc = network_view_total(&view, session_state(s), error);
    if (!rc) {
        const struct report *r = session_report(s);
        report_network(r, &view);
        view.has_drifted = !node && drift_report(r, &s->client->follower, &view);
        fflush(stdout);
        rc = network_view_judge(&view, error);
    }
    network_view_close(&view);
    return rc;
}

static int run_in_home(const struct options *o, const char *node, struct dsdn_error *error)
{
    struct session s;
    int rc = session_begin(&s, o, AGENT_READS, error);
    return session_close(&s, rc ? rc : print_status(&s, node, error));
}

/* A server usually has no home, so a temporary one joins with a ticket from its daemon. */
static int run_beside_daemon(struct options o, const char *dir, const char *node, struct dsdn_error *error)
{
    struct dsdn_json_document invitation = {NULL, NULL};
    struct dsdn_text reply;
    char home[AGENT_PATH_LEN] = "", key[65];
    dsdn_text_init(&reply, CHANNEL_REPLY_MAX, 0);
    int rc = control_await(dir, "invite", &reply, error);
    if (!rc) rc = control_read_reply(&reply, &invitation, error);
    if (!rc) rc = scratch_make(home, error);
    if (!rc) rc = client_make_key(home, key, error);
    o.home = home;
    o.ticket = json_string_value(json_object_get(invitation.root, "ticket"));
    if (!rc) rc = run_in_home(&o, node, error);
    scratch_remove(home);
    dsdn_json_unload(&invitation);
    dsdn_text_free(&reply);
    return rc;
}

static bool home_has_network(const struct options *o)
{
    char path[AGENT_PATH_LEN];
    return options_home(o, "genesis.json", path, sizeof path) && access(path, F_OK) == 0;
}

static int command_network(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    if (strcmp(arguments->items[0], "status") != 0) return dsdn_fail(error, DSDN_E_USAGE, "use `network status [NODE]`");
    const char *node = arguments->cnt > 1 ? arguments->items[1] : NULL;
    const char *dir = o->data || !home_has_network(o) ? options_daemon_dir(o) : NULL;
    raise_file_limit();
    return dir ? run_beside_daemon(*o, dir, node, error) : run_in_home(o, node, error);
}

/* ---- the command line ---- */

static const struct cli_option network_options[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(data), .words = "DIR",
     .doc = "use the network of the daemon in this directory (default: the usual ones, if the home has no network)"},
    {.name = NULL}};

const struct cli_command network_command = {
    .name = "network",
    .least = 1,
    .most = 2,
    .usage = "network status [NODE]",
    .doc = "Shows the health, fill, version and last contact of each node.  It also shows coordinators and validators, the repairs that\n"
           "remain, free capacity, how long the Celestia account lasts, how many hosts or keys the network can still lose, and the least\n"
           "stake that could stop it.  The exit status is 6 unless all is known to be well.",
    .options = {network_options, NETWORK_OPTIONS},
    .run = command_network,
};
