/* service.c: `service`. */
#include "apps/dsdn/deploy.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/places.h"
#include "apps/dsdn/privacy.h"
#include "apps/dsdn/service_files.h"
#include "products/storage/client/backup/schedule.h"
#include "products/compute/client/deploy/service/service.h"
#include "roles/amount.h"
#include "views/tokens.h"

#include <stdlib.h>

#define DATE(ms)      report_date(spoken, (ms), (char[REPORT_DATE_LEN]){0})
#define KEPT_UNTIL(ms) ((ms) ? DATE(ms) : spoken("its first start"))
#define TOKENS(units) cli_tokens_text((units), (char[CLI_TOKENS_LEN]){0})

/* Options that only this file reads. */
static struct {
    bool hourly, no_timer, no_restart, with_code, data_only;
    const char *from;
    struct cli_list on;
} own;

/* ---- reports ---- */

static const char *role_of(const struct services_node *node)
{
    return node->answers ? service_role_name(node->status.probe.role) : "unreachable";
}

static void describe_node(struct dsdn_text *t, const struct service_place *place,
                          const struct services_node *node)
{
    const struct service_status *status = &node->status;
    dsdn_text_open(t, '{');
    client_describe_id(t, "node", place->node);
    client_describe_id(t, "operator", node->operator);
    client_describe_bool(t, "chosen", node->is_chosen);
    client_describe_id(t, "contract", place->contract);
    dsdn_text_member_string(t, "role", role_of(node));
    client_describe_time(t, "ends_ms", node->ends_ms);
    client_describe_time(t, "started_ms", status->started_ms);
    client_describe_time(t, "saved_ms", status->saved_ms);
    client_describe_time(t, "copied_ms", status->copied_ms);
    dsdn_text_member_u64(t, "crashes", status->crashes);
    dsdn_text_member_u64(t, "data_bytes", status->data_bytes);
    client_describe_name(t, "outbound", node->outbound);
    client_describe_name(t, "waiting", *status->waiting ? status->waiting : NULL);
    client_describe_name(t, "unhealthy", *status->unhealthy ? status->unhealthy : NULL);
    client_describe_name(t, "save_failure", *status->save_failure ? status->save_failure : NULL);
    dsdn_text_close(t, '}');
}

/* Any node that answers has read it from the lease.  NULL: no move has lost anything. */
static const struct service_loss *last_loss(const struct services_report *r)
{
    const struct service_loss *last = NULL;
    for (int i = 0; i < (int)r->deployment.service.place_cnt; i++) {
        const struct service_loss *loss = &r->nodes[i].status.loss;
        if (r->nodes[i].answers && loss->term && (r->active < 0 || r->active == i)) last = loss;
    }
    return last;
}

static void describe_loss(struct dsdn_text *t, const struct service_loss *loss)
{
    if (!loss) {
        client_describe_name(t, "loss", NULL);
        return;
    }
    dsdn_text_key(t, "loss");
    dsdn_text_open(t, '{');
    client_describe_id(t, "node", loss->node);
    client_describe_time(t, "from_ms", loss->from_ms);
    client_describe_time(t, "until_ms", loss->until_ms);
    dsdn_text_close(t, '}');
}

static void print_loss(const struct service_loss *loss)
{
    char node[17];
    if (!loss) return;
    dsdn_hex_encode(loss->node, 8, node);
    if (loss->from_ms)
        say_line(spoken("node %s failed at %s; any changes that it made to /data from %llu seconds before then are lost"), node,
                 DATE(loss->until_ms), (unsigned long long)(dsdn_capped_sub(loss->until_ms, loss->from_ms) + 999) / 1000);
    else
        say_line(spoken("node %s failed at %s, before any of /data was saved"), node, DATE(loss->until_ms));
}

static void describe(struct dsdn_text *t, const struct services_report *r)
{
    const struct deployment *d = &r->deployment;
    dsdn_text_member_string(t, "name", d->name);
    dsdn_text_member_string(t, "state", r->state);
    client_describe_bool(t, "down", r->is_down);
    client_describe_name(t, "url", *d->url ? d->url : NULL);
    client_describe_time(t, "ends_ms", r->ends_ms);
    dsdn_text_member_decimal(t, "price", r->price);
    dsdn_text_member_u64(t, "memory_mb", r->memory_mb);
    client_describe_name(t, "data", *r->data_link ? r->data_link : NULL);
    dsdn_text_member_decimal(t, "data_balance", r->data_balance);
    client_describe_time(t, "data_ends_ms", r->data_ends_ms);
    dsdn_text_member_decimal(t, "node_limit", r->node_limit);
    dsdn_text_member_decimal(t, "data_limit", r->data_limit);
    client_describe_name(t, "synced", r->active < 0 ? NULL : synced_place_name(r->nodes[r->active].status.synced));
    client_describe_bool(t, "awaits_owner", r->awaits_owner);
    describe_loss(t, last_loss(r));
    client_describe_name(t, "rescued", *r->rescued_link ? r->rescued_link : NULL);
    dsdn_text_key(t, "nodes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < d->service.place_cnt; i++) describe_node(t, &d->service.places[i], &r->nodes[i]);
    dsdn_text_close(t, ']');
}

static void print_summary(const struct services_report *r)
{
    char date[32] = "-";
    if (r->ends_ms) format_date((time_t)(r->ends_ms / 1000), date);
    printf("%-16s %-11s %-20s  %s\n", r->deployment.name, r->state, date,
           *r->deployment.url ? r->deployment.url : "-");
}

static void print_details(const struct services_report *r)
{
    const struct service_status *active = r->active < 0 ? NULL : &r->nodes[r->active].status;
    char node[17], size[METER_SIZE_CAP];
    for (uint32_t i = 0; i < r->deployment.service.place_cnt; i++) {
        const struct services_node *n = &r->nodes[i];
        dsdn_hex_encode(r->deployment.service.places[i].node, 8, node);
        say_line(spoken("node %s: %s, paid until %s"), node, role_of(n), n->ends_ms ? DATE(n->ends_ms) : "-");
        if (r->is_down && n->answers && n->ends_ms && !n->status.probe.generation)
            say_line("  %s", spoken("it replaces a lost node, but no node was left to give it the service"));
        if (*n->status.waiting) printf("  %s\n", n->status.waiting);
        if (*n->status.unhealthy) printf("  %s\n", n->status.unhealthy);
    }
    if (r->price) say_line(spoken("%u MiB of memory for %s tokens an hour"), r->memory_mb, TOKENS(r->price));
    if (active && active->started_ms)
        say_line(spoken("listening since %s; crashes: %llu"), DATE(active->started_ms),
                 (unsigned long long)active->crashes);
    if (active && active->saved_ms)
        say_line(spoken("/data has %s, saved as of %s"), meter_size(active->data_bytes, size),
                 DATE(active->saved_ms));
    if (active && active->copied_ms) say_line(spoken("the standby has /data as of %s"), DATE(active->copied_ms));
    if (active && active->synced == SYNCED_ON_HOLDER)
        say_line(spoken("only the active node has the newest writes; if it is lost, the service waits for `dsdn service take-over %s`"),
                 r->deployment.name);
    print_loss(last_loss(r));
    if (*r->rescued_link)
        say_line(spoken("a node has returned after a move; to get /data as it had it: dsdn download %s"), r->rescued_link);
    if (r->node_limit)
        say_line(spoken("it renews from your account, for at most %s tokens in 30 days for nodes, and %s for saves"),
                 TOKENS(r->node_limit), TOKENS(r->data_limit));
    else if (r->data_limit)
        say_line("%s", spoken("the rent of /data renews from your account"));
    if (*r->data_link && !r->data_limit && r->data_ends_ms != UINT64_MAX)
        say_line(spoken("/data is kept until %s, and has %s tokens for saves and rent"),
                 DATE(r->data_ends_ms), TOKENS(r->data_balance));
}

static int status(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct services_report report;
    int rc = services_report(s->client, options, &report, error);
    if (rc) return rc;
    describe(answer_details(), &report);
    print_summary(&report);
    print_details(&report);
    summarize_service_files(s, options, report.active >= 0);
    if (strcmp(report.state, "serving") == 0) return DSDN_OK;
    if (report.awaits_owner)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%s is not serving: the node with its newest writes does not answer; wait for it, or give up the writes after %s with `dsdn service take-over %s`",
                         report.deployment.name, KEPT_UNTIL(report.kept_ms), report.deployment.name);
    if (report.is_down)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is not serving: it is down; run `dsdn service renew %s`",
                         report.deployment.name, report.deployment.name);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is not serving%s", report.deployment.name,
                     report.is_being_changed ? ", while another command changes it" : "");
}

static int list_one(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct services_report report;
    int rc = services_report(s->client, options, &report, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    describe(answer_item("services"), &report);
    print_summary(&report);
    return DSDN_OK;
}

/* One that fails does not hold up the others. */
static int list_all(struct session *s, struct deploy_options options, bool renews, struct dsdn_error *error)
{
    struct word_list names = {.items = NULL};
    size_t failures = 0;
    int rc = services_names(s->client, &options, &names, error);
    answer_list("services");
    for (size_t i = 0; i < names.cnt && !rc; i++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        options.name = names.items[i];
        int failed = renews ? services_renew(s->client, &options, true, &why) : DSDN_OK;
        if (!failed && (!renews || !s->options->quiet || answer_is_json()))
            failed = list_one(s, &options, &why);
        if (failed == DSDN_E_INTERRUPTED) rc = client_fail(error, &why);
        if (failed && !rc) agent_warn(s->client, spoken("warning: %s: %s"), options.name, why.message);
        failures += failed != DSDN_OK;
    }
    word_list_free(&names);
    return rc || !failures
               ? rc
               : dsdn_fail(error, DSDN_E_INCOMPLETE, "%s could not be %s",
                           COUNTED(failures, "service", "services"), renews ? "renewed" : "examined");
}

static int list(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    return list_all(s, *options, false, error);
}

/* ---- changes ---- */

static int set_timer(struct session *s, struct dsdn_error *error)
{
    const struct options *o = s->options;
    struct word_list words = {.items = NULL};
    struct schedule schedule;
    int rc = schedule_open_renewal(s->client, o->space, &schedule, error);
    if (rc || own.no_timer) return rc ? rc : schedule_remove(&schedule, error);
    for (int i = 1; i < o->argc; i++)
        if (strcmp(o->argv[i], "--hourly") != 0 && strcmp(o->argv[i], "--json") != 0)
            word_list_add(&words, "%s", o->argv[i]);
    word_list_add(&words, "--quiet");
    rc = words.failed
             ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a command line")
             : schedule_add(&schedule, (const char *const *)words.items, error);
    word_list_free(&words);
    if (rc) return rc;
    say_line(spoken("%s repeats this every hour while this machine is on, as %s"), schedule.scheduler,
             schedule.name);
    dsdn_text_member_string(answer_details(), "scheduler", schedule.scheduler);
    client_describe_name(answer_details(), "script", schedule.script);
    return DSDN_OK;
}

static int renew(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    if (options->name && (own.hourly || own.no_timer))
        return dsdn_fail(error, DSDN_E_USAGE, "the timer is for all services; leave out the name");
    if (!options->name && options->force)
        return dsdn_fail(error, DSDN_E_USAGE, "--force gives up files of a service, so it needs that service's name");
    if (!options->name && options->privacy)
        return dsdn_fail(error, DSDN_E_USAGE, "--on chooses for one service, so it needs that service's name");
    if (own.no_timer) return set_timer(s, error);
    int rc =
        options->name ? services_renew(s->client, options, false, error) : list_all(s, *options, true, error);
    if (options->name) return rc ? rc : list_one(s, options, error);
    int timed = own.hourly && (!rc || rc == DSDN_E_INCOMPLETE) ? set_timer(s, error) : DSDN_OK;
    return timed ? timed : rc;
}

static int start(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    int rc = services_start(s->client, options, error);
    return rc ? rc : list_one(s, options, error);
}

static int restart(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    int rc = services_restart(s->client, options, error);
    return rc ? rc : list_one(s, options, error);
}

static int stop(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    int rc = services_stop(s->client, options, error);
    return rc ? rc : list_one(s, options, error);
}

static int snapshots(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct services_snapshot *list;
    char date[32];
    size_t cnt;
    int rc = services_snapshots(s->client, options, &list, &cnt, error);
    if (!rc) answer_list("snapshots");
    for (size_t i = 0; i < cnt && !rc; i++) {
        struct dsdn_text *t = answer_item("snapshots");
        dsdn_text_member_string(t, "name", list[i].name);
        client_describe_time(t, "time_ms", list[i].time_ms);
        client_describe_time(t, "locked_until_ms", list[i].locked_ms);
        printf("%-26s %s", list[i].name, format_date((time_t)(list[i].time_ms / 1000), date));
        if (list[i].locked_ms) printf(spoken("  locked until %s"), DATE(list[i].locked_ms));
        putchar('\n');
    }
    free(list);
    return rc;
}

static int restore(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct services_restoration r = {.when = s->options->at, .folder = own.from, .with_code = own.with_code, .data_only = own.data_only};
    int rc = services_restore(s->client, options, &r, error);
    if (rc) return rc;
    client_describe_name(answer_details(), "restored", options->name);
    client_describe_name(answer_details(), "undo", *r.undo ? r.undo : NULL);
    client_describe_time(answer_details(), "code_ms", r.code_ms);
    if (r.code_ms) say_line(spoken("restored the code that ran on %s"), DATE(r.code_ms));
    if (*r.undo)
        say_line(spoken("restored /data; `dsdn service restore %s --at %s%s` undoes that"), options->name,
                 r.undo, r.code_ms ? " --with-code" : "");
    else
        say_line("%s", spoken("restored /data"));
    return DSDN_OK;
}

static int read_consent(struct dsdn_error *error)
{
    return cli_agrees() ? DSDN_OK : dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was deleted");
}

static int confirm_discarding_all(const char *name, struct dsdn_error *error)
{
    if (!cli_can_ask())
        return dsdn_fail(error, DSDN_E_USAGE, "this discards all files that the program has written outside /data; add --yes, or name some");
    (void)fprintf(stderr, spoken("Discard all files that %s has written outside /data? [y/N] "), name);
    return read_consent(error);
}

static int confirm_deletion(const char *name, struct dsdn_error *error)
{
    if (!cli_can_ask())
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this also deletes /data and the secrets, and cannot be undone; add --yes, or keep them with `dsdn service stop`");
    (void)fprintf(stderr, spoken("Delete %s with its /data and its secrets?  That cannot be undone. [y/N] "),
                  name);
    return read_consent(error);
}

struct sacrifice {
    const char *name;
    bool yes, is_agreed;
    uint64_t kept_ms;
};

static int confirm_sacrifice(void *self, uint64_t kept_ms, struct dsdn_error *error)
{
    struct sacrifice *what = self;
    if (what->is_agreed && kept_ms >= what->kept_ms) return DSDN_OK;
    if (!what->yes && !cli_can_ask())
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this gives up all that %s has written after %s, even if it was confirmed; add --yes, or wait for its node",
                         what->name, KEPT_UNTIL(kept_ms));
    if (!what->yes)
        (void)fprintf(stderr, spoken("Give up all that %s has written after %s, even if it was confirmed? [y/N] "), what->name, KEPT_UNTIL(kept_ms));
    if (!what->yes && !cli_agrees()) return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was given up");
    what->is_agreed = true;
    what->kept_ms = kept_ms;
    return DSDN_OK;
}

static int take_over(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    struct sacrifice what = {.name = options->name, .yes = s->options->yes};
    int rc = services_take_over(s->client, options, &(struct services_consent){confirm_sacrifice, &what}, error);
    if (what.is_agreed)
        agent_warn(s->client, spoken("gave up all that %s has written after %s; if its node returns, `dsdn service status` shows how to get that node's files"),
                   what.name, KEPT_UNTIL(what.kept_ms));
    return rc ? rc : list_one(s, options, error);
}

static int erase(struct session *s, const struct deploy_options *options, struct dsdn_error *error)
{
    int rc = s->options->yes ? DSDN_OK : confirm_deletion(options->name, error);
    if (rc || (rc = services_delete(s->client, options, error))) return rc;
    client_describe_name(answer_details(), "deleted", options->name);
    agent_info(s->client, "%s",
               spoken("deleted; a later `dsdn service renew` collects the deposits of its data"));
    return DSDN_OK;
}

/* ---- the command line ---- */

static int download(const struct options *o, const char *name, struct dsdn_error *error)
{
    char link[SERVICES_LINK_CAP] = "", moment[SERVICES_MOMENT_CAP];
    struct options get = *o;
    struct session s;
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "name a folder for the files with -o");
    int rc = session_open(&s, o, error);
    const struct deploy_options options = options_for_deploy(&s, name);
    if (!rc)
        rc = o->at ? services_find_moment(s.client, &options, o->at, link, moment, error)
                   : services_save(s.client, &options, link, error);
    rc = session_close(&s, rc);
    if (o->at) get.at = moment;
    if (rc != DSDN_E_INCOMPLETE || o->at || !*link) return rc ? rc : get_from_bucket(&get, link, error);
    const struct dsdn_error unsaved = *error;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    rc = get_from_bucket(&get, link, error);
    return rc ? rc : client_fail(error, &unsaved);
}

static int discard(const struct options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *name = arguments->items[1];
    const struct service_discarding what = {arguments->items + 2, arguments->cnt - 2, !own.no_restart};
    struct session s;
    int rc = what.path_cnt || o->yes ? DSDN_OK : confirm_discarding_all(name, error);
    if (rc) return rc;
    rc = session_open(&s, o, error);
    const struct deploy_options options = options_for_deploy(&s, name);
    return session_close(&s, rc ? rc : discard_service_files(&s, &options, &what, error));
}

static const struct action {
    const char *word;
    uint32_t least, most; /* names */
    int (*run)(struct session *s, const struct deploy_options *options, struct dsdn_error *error);
} actions[] = {{"list", 0, 0, list},     {"status", 1, 1, status}, {"renew", 0, 1, renew},
               {"start", 1, 1, start},   {"stop", 1, 1, stop},     {"delete", 1, 1, erase},
               {"snapshots", 1, 1, snapshots}, {"restore", 1, 1, restore},
               {"files", 1, 1, list_service_files}, {"discard", 1, CLI_ARGUMENTS_MAX, NULL},
               {"download", 1, 1, NULL}, {"restart", 1, 1, restart}, {"take-over", 1, 1, take_over}, {NULL, 0, 0, NULL}};

static int command_service(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *name = arguments->cnt > 1 ? arguments->items[1] : NULL;
    const struct action *action = actions;
    struct session s;
    while (action->word && strcmp(action->word, arguments->items[0]) != 0) action++;
    if (!action->word || arguments->cnt - 1 < action->least || arguments->cnt - 1 > action->most)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "`service` takes list or renew; or status, renew, start, restart, stop, take-over, files, discard, snapshots, restore, download or delete with the name of a service");
    if (strcmp(action->word, "discard") == 0) return discard(options, arguments, error);
    if (!action->run) return download(options, name, error);
    if (action->run == restore && !((const struct options *)options)->at && !own.from)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "name a snapshot or a time with --at, or a folder with --from; `dsdn service snapshots %s` lists the snapshots",
            name);
    int rc = session_open(&s, options, error);
    struct deploy_options deploy = options_for_deploy(&s, name);
    struct privacy privacy = privacy_of(options, &own.on);
    deploy.privacy = own.on.cnt ? &privacy : NULL;
    return session_close(&s, rc ? rc : action->run(&s, &deploy, error));
}

static const struct cli_option service_options[] = {
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 30,
     .doc = "rent the nodes for so many days from now, and at each later renewal"},
    {"on", 0, CLI_LIST, "NODE", CLI_OWN(own, on),
     .doc = "from now on, only this node or operator may run it, and so read it\n"
            "Repeat it for several.  It also takes `recommended`, `accepted` and `any`."},
    {"hourly", 0, CLI_FLAG, NULL, CLI_OWN(own, hourly),
     .doc = "also repeat the renewal every hour, through systemd or cron"},
    {"no-timer", 0, CLI_FLAG, NULL, CLI_OWN(own, no_timer), .doc = "only remove that timer"},
    {"output", 'o', CLI_TEXT, "FOLDER", AT(output), .words = "DIR", .doc = "where the files of /data go"},
    {"at", 0, CLI_TEXT, "WHEN", AT(at),
     .doc = "take /data from this snapshot, or as it was last kept before this time"},
    {"from", 0, CLI_TEXT, "FOLDER", CLI_OWN(own, from), .words = "DIR",
     .doc = "take /data from this folder, such as a download"},
    {"with-code", 0, CLI_FLAG, NULL, CLI_OWN(own, with_code), .doc = "also bring back the code that wrote that state"},
    {"data-only", 0, CLI_FLAG, NULL, CLI_OWN(own, data_only), .doc = "keep the deployed code, and run its release command on that state"},
    {"no-restart", 0, CLI_FLAG, NULL, CLI_OWN(own, no_restart), .doc = "discard the files only at the next deployment, start or move"},
    {"force", 0, CLI_FLAG, NULL, AT(force),
     .doc = "go on although data is lost or cannot be saved; download over existing files\n"
            "This starts a service whose data is lost, or stops one whose data cannot be saved."},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes), .doc = "delete, discard or take over without asking"},
    {.name = NULL}};

static const struct cli_scope service_scopes[] = {
    {.options = "--days", .only_with = "renew start", .not_with = "--hourly --no-timer"},
    {.options = "--on", .only_with = "renew start take-over", .not_with = "--hourly --no-timer"},
    {.options = "--hourly", .only_with = "renew", .not_with = "--no-timer"},
    {.options = "--no-timer", .only_with = "renew"},
    {.options = "--output", .only_with = "download"},
    {.options = "--at", .only_with = "restore download"},
    {.options = "--from", .only_with = "restore", .not_with = "--at"},
    {.options = "--with-code", .only_with = "restore", .not_with = "--from --data-only"},
    {.options = "--data-only", .only_with = "restore"},
    {.options = "--force", .only_with = "start stop restore download renew discard", .not_with = "--hourly --no-timer --no-restart"},
    {.options = "--no-restart", .only_with = "discard"},
    {.options = "--yes", .only_with = "delete discard take-over"},
    {.options = "--gas-price", .only_with = "renew start stop take-over restore delete discard"},
    {.options = NULL}};

const struct cli_command service_command = {
    .name = "service",
    .least = 1,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "service list\n"
             "service status|start|restart|stop|take-over|files|snapshots|delete NAME\n"
             "service discard NAME [PATH...]\n"
             "service renew [NAME | --hourly | --no-timer]\n"
             "service restore NAME --at WHEN [--with-code] | --from FOLDER\n"
             "service download NAME -o FOLDER [--at WHEN]",
    .doc =
        "Manages the servers that `dsdn deploy` has started.  They renew from your account; `renew` repairs one now, and locks out nodes\n"
        "that have left.  `stop` cancels its contracts and keeps /data, and `delete` removes all of it.  `restore` brings an earlier state\n"
        "of /data back, and `download` copies /data to a folder.  `status` exits with 6 unless the service is serving.\n"
        "`files` lists what the program has written outside /data, and whether it is kept; `discard` deletes kept files.\n"
        "`take-over` starts a service whose newest writes are only on a lost node, and gives those up.",
    .options = {service_options, gateway_option, space_option, gas_price_option, NETWORK_OPTIONS},
    .scopes = service_scopes,
    .own = &own,
    .run = command_service,
};
