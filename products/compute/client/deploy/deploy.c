/* deploy.c: the steps of a deployment, and the list of deployments. */
#include "products/compute/client/deploy/private.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "products/compute/client/deploy/service/service.h"
#include "products/compute/client/work/privacy.h"
#include "products/compute/client/work/workloads.h"
#include "log/array.h"
#include "roles/duties/tier.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>

void deploy_stage(const struct dsdn *client, const struct deploy_options *options, enum deploy_stage stage)
{
    const char *const lines[] = {TR(client, "Building artifact..."), TR(client, "Uploading to DSDN..."), TR(client, "Scheduling workload..."),
                                 TR(client, "Waiting for nodes...")};
    if (options->stage)
        options->stage(options->self, stage, lines[stage]);
    else
        agent_progress(client, &(struct dsdn_progress){.text = lines[stage], .milestone = true, .last = true});
}

/* ---- decisions ---- */

static int choose_name(const struct dsdn *client, const char *dir, const char *given, char name[DEPLOY_NAME_CAP], struct dsdn_error *error)
{
    char whole[PATH_MAX];
    if (given) {
        (void)snprintf(name, DEPLOY_NAME_CAP, "%s", given);
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = bucket_name_check(given, &why);
        return rc ? dsdn_fail(error, rc, "a deployment cannot be named \"%.80s\": %.200s", given, why.message) : DSDN_OK;
    }
    if (!realpath(dir, whole)) return dsdn_fail_errno(error, errno, "opening %.200s", dir);
    const char *folder = strrchr(whole, '/') + 1;
    int rc = folder_bucket_name(folder, name, error);
    if (!rc && strcmp(folder, name) != 0) agent_info(client, TR(client, "`%s` is not a valid bucket name (3 to 63 of a-z, 0-9, - and .); using %s"), folder, name);
    return rc;
}

/* A private deployment stays private without a question.  The space is closed again before the user is asked. */
static int choose_visibility(struct dsdn *client, const struct deploy_options *o, struct intent *intent, struct dsdn_error *error)
{
    struct store s;
    if (o->is_public && intent->visibility == INTENT_PRIVATE)
        return dsdn_fail(error, DSDN_E_USAGE, INTENT_FILE " says `visibility: private`; change that, or leave out --public");
    if (o->is_private && intent->visibility == INTENT_PUBLIC)
        return dsdn_fail(error, DSDN_E_USAGE, INTENT_FILE " says `visibility: public`; change that, or leave out --private");
    if (!o->is_public && intent->visibility == INTENT_PUBLIC)
        agent_info(client, "%s", intent->type == INTENT_SERVICE ? TR(client, "dsdn.yaml makes this service public: anyone can send it requests") : TR(client, "dsdn.yaml makes this deployment public: anyone can read its files"));
    if (o->is_public) intent->visibility = INTENT_PUBLIC;
    if (intent->visibility) return DSDN_OK;
    intent->visibility = INTENT_PRIVATE;
    if (!o->may_publish || o->is_private) return DSDN_OK;
    int rc = store_open(&s, client, o, false, error);
    if (!rc && (rc = store_select(&s, o->name, error)) == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    bool is_private = s.bucket && bucket_settings(s.bucket)->enc;
    if (!store_close(&s, rc) && !is_private && o->may_publish(o->self, o->name)) intent->visibility = INTENT_PUBLIC;
    return rc;
}

static int keep_type(struct dsdn *client, const struct deploy_options *o, struct project *p, bool *is_new,
                     struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct deployment current;
    int rc = deploy_find(client, o, &current, &why);
    *is_new = rc == DSDN_E_NOT_FOUND;
    if (!rc) return recipe_keep_type(p, current.intent.type, error);
    return *is_new ? DSDN_OK : client_fail(error, &why);
}

static int check_nodes(const struct deploy_options *o, const struct project *p, struct dsdn_error *error)
{
    const struct intent_spec spec = intent_compile(p->intent);
    if (spec.site && o->running && o->running->option)
        return dsdn_fail(error, DSDN_E_USAGE, "%s has no effect: it applies only to a program that runs once", o->running->option);
    return p->intent.type == INTENT_SERVICE ? DSDN_OK : deploy_check_nodes(o, spec, error);
}

/* Only the build shows whether its script makes pages.  If it makes none, a new name gets the server. */
static int build_site_or_server(const struct deploy_options *o, struct project *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = project_build(p, &why);
    if (rc && p->lacks_pages) {
        agent_warn(p->client, "%s",
                   TR(p->client, "warning: the build script makes no pages, so the server is deployed instead"));
        rc = recipe_keep_type(p, INTENT_SERVICE, error);
    } else if (rc) {
        client_fail(error, &why);
    }
    if (p->is_built) recipe_describe(p);
    return rc ? rc : check_nodes(o, p, error);
}

static void take_terms(const struct project *p, struct deployment *d)
{
    d->tier = (uint8_t)p->settings.numbers[SETTING_TIER];
    d->max_cost = p->settings.numbers[SETTING_MAX_COST];
    if (d->tier && d->spec.copies < tier_copies(d->tier)) d->spec.copies = tier_copies(d->tier);
}

/* A deployment replaces all that its bucket has, so it takes over no bucket with other files. */
static int check_bucket(struct store *s, const struct deployment *d, struct deployment *current, bool *exists, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc = store_record(s, s->bucket, current, error);
    *exists = !rc;
    if (rc == DSDN_E_NOT_FOUND) {
        struct bucket_cursor *cursor = bucket_cursor_new(s->bucket);
        rc = store_next(s, cursor, &entry, error);
        bucket_cursor_free(cursor);
    }
    if (entry) rc = dsdn_fail(error, DSDN_E_EXISTS, "bucket %s has files and is not a deployment; choose another --name", d->name);
    free(entry);
    if (rc) return rc;
    if (!bucket_settings(s->bucket)->enc && d->spec.encrypted)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is public; add --public to publish this version, or choose another --name", d->name);
    if (bucket_settings(s->bucket)->enc && !d->spec.encrypted)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s is private, which cannot be changed; choose another --name, or first delete it with `dsdn bucket delete %s --force`%s", d->name,
                         d->name, d->intent.type == INTENT_SERVICE ? ", which keeps a service's /data and secrets" : "");
    return bucket_writable(s->bucket, 0, error) == DSDN_E_LOCKED ? DSDN_E_LOCKED : DSDN_OK; /* anything else may pass, or be paid for */
}

/* ---- deploying ---- */

static void warn_of_loss(const struct dsdn *client, const struct replaced *old, const struct deployment *d)
{
    if (old->deployment.intent.type != d->intent.type)
        agent_warn(client, TR(client, "warning: %s was of type %s and is replaced; `dsdn deploy --rollback %s` restores it"), d->name,
                   intent_value_name(INTENT_TYPE, old->deployment.intent.type), d->name);
    else if (old->verdict == ORIGIN_OTHER || (old->verdict == ORIGIN_UNSURE && !old->may_be_other))
        agent_warn(client, TR(client, "warning: %s is replaced, and may have been another project; `dsdn deploy --rollback %s` restores it"), d->name, d->name);
    else if (old->overlap.files > old->deployment.files && old->overlap.same_files < old->overlap.files)
        agent_warn(client, TR(client, "warning: files had been added to bucket %s, which now has only the project; `dsdn deploy --rollback %s` restores them"),
                   d->name, d->name);
}

static int open_bucket(struct store *s, struct dsdn *client, const struct deploy_options *o, struct replaced *old, const struct deployment *d,
                       struct dsdn_error *error)
{
    int rc = store_open(s, client, o, true, error);
    if (!rc && (rc = store_select(s, o->name, error)) == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    if (!rc && s->bucket) rc = check_bucket(s, d, &old->deployment, &old->exists, error);
    if (!rc && s->bucket && !old->exists && !old->may_be_other)
        agent_warn(client, TR(client, "warning: the empty bucket %s becomes a deployment; each deployment deletes other files from it"), d->name);
    return rc;
}

int deploy_check_replaced(struct dsdn *client, const struct deploy_options *o, struct project *p, struct replaced *old, struct deployment *d,
                          struct dsdn_error *error)
{
    struct store s;
    int rc = open_bucket(&s, client, o, old, d, error);
    return store_close(&s, rc ? rc : publish_check(&s, p, old, d, error));
}

static int upload(struct dsdn *client, const struct deploy_options *o, struct project *p, struct replaced *old, struct deployment *d,
                  struct dsdn_error *error)
{
    struct store s;
    deploy_stage(client, o, DEPLOY_UPLOADING);
    int rc = open_bucket(&s, client, o, old, d, error);
    if (!rc && old->exists && old->deployment.service.place_cnt) {
        if ((rc = store_close(&s, rc)) || (rc = services_check_saved(client, o, error))) return rc;
        rc = open_bucket(&s, client, o, old, d, error);
    }
    if (!rc) rc = publish_changes(&s, p, old, d, error);
    if (!rc && d->spec.site) { /* the only work for nodes is to store it */
        deploy_stage(client, o, DEPLOY_SCHEDULING);
        deploy_stage(client, o, DEPLOY_WAITING);
    }
    if (!rc) rc = store_flush(&s, error);
    if (!rc) client_space_tidy(s.space);
    return store_close(&s, rc);
}

/* A program that has run and failed stays, for `dsdn logs` and `dsdn exec`.  One that could not start does not. */
static void settle_failed_run(struct dsdn *client, const struct deploy_options *o, const struct deployment *d, const struct deploy_run *run, int rc)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct deployment now;
    bool started = run->result || !dsdn_zero32(run->workload), found = rc != DSDN_E_INTERRUPTED && !deploy_find(client, o, &now, &ignored);
    if (found && now.time_ms != d->time_ms) return; /* another machine has deployed meanwhile */
    if (found && !started && !deploy_rollback(client, o, NULL, &now, &ignored))
        agent_warn(client, TR(client, "warning: the program could not be started, so the previous deployment of %s is restored"), d->name);
    else
        agent_warn(client, TR(client, "warning: the new version of %s stays deployed; `dsdn deploy --rollback %s` restores the previous one"), d->name, d->name);
}

int deploy_project(struct dsdn *client, const char *dir, const struct deploy_options *options, struct deployment *d, struct deploy_run *run,
                   struct dsdn_error *error)
{
    char name[DEPLOY_NAME_CAP], url[DEPLOY_URL_CAP];
    struct deploy_options o = *options;
    struct replaced old = {.may_be_other = options->name || options->force};
    struct project p;
    struct first_run first = {.was_measured = false};
    bool is_new = false;
    *d = (struct deployment){.time_ms = 0};
    *run = (struct deploy_run){.result = NULL};
    o.name = name;
    int rc = project_open(&p, client, dir, error);
    p.force = o.force;
    p.routine = o.routine;
    p.self = o.self;
    if (!rc) rc = choose_name(client, dir, options->name, name, error);
    if (!rc && intent_compile(p.intent).site) rc = store_site_url(o.gateway, d->id, url, error); /* a wrong URL fails before anything is paid */
    if (!rc && p.is_ambiguous) rc = keep_type(client, &o, &p, &is_new, error);
    p.may_become_server = is_new && recipe_may_be_only_server(&p);
    if (!rc && !p.may_become_server) recipe_describe(&p);
    if (!rc) rc = choose_visibility(client, &o, &p.intent, error);
    if (!rc && !p.may_become_server) rc = check_nodes(&o, &p, error);
    if (!rc) deploy_stage(client, &o, DEPLOY_BUILDING);
    if (!rc && p.may_become_server)
        rc = build_site_or_server(&o, &p, error);
    else if (!rc && p.intent.type != INTENT_SERVICE)
        rc = project_build(&p, error);
    const bool is_service = p.intent.type == INTENT_SERVICE;
    if (!rc) {
        if (!p.intent.priority) p.intent.priority = INTENT_NORMAL;
        d->intent = p.intent;
        d->spec = intent_compile(p.intent);
        take_terms(&p, d);
        memcpy(d->name, name, sizeof name);
        memcpy(d->program, p.program_hash, 32);
        origin_mark(&p, d);
        d->is_image = p.is_image;
        if (d->spec.site && o.privacy && !o.privacy->on_cnt) o.privacy = NULL;
        if (!d->spec.site) rc = deploy_prepare_run(&first, client, &o, &p, d, run, error);
        if (!rc) rc = (is_service ? deploy_service : upload)(client, &o, &p, &old, d, error);
    }
    project_close(&p);
    if (!rc && old.exists) warn_of_loss(client, &old, d);
    if (!rc && !is_service && old.deployment.intent.type == INTENT_SERVICE) rc = services_retire(client, &o, error);
    if (rc || d->spec.site) return program_close(&first.program, rc);
    rc = program_close(&first.program, deploy_first_run(&first, &o, d, run, error));
    if (rc && old.exists && old.deployment.time_ms != d->time_ms) settle_failed_run(client, &o, d, run, rc);
    return rc;
}

/* ---- looking ---- */

int deploy_find(struct dsdn *client, const struct deploy_options *options, struct deployment *d, struct dsdn_error *error)
{
    struct store s;
    return store_close(&s, store_find(&s, client, options, false, d, error));
}

int deploy_find_workload(struct dsdn *client, uint32_t space, const char *text, uint8_t workload[32], struct dsdn_error *error)
{
    enum { CERTAIN_DIGITS = 8 }; /* with these, a workload is found without asking nodes for the buckets */
    struct dsdn_error why = DSDN_ERROR_INIT, ignored = DSDN_ERROR_INIT;
    struct deployment d;
    int rc = client_workloads_find(client, text, workload, &why);
    bool by_chance = rc != DSDN_E_NOT_FOUND && strlen(text) < CERTAIN_DIGITS;
    if (by_chance && !deploy_find(client, &(struct deploy_options){.name = text, .space = space}, &d, &ignored))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s is a deployment, not a workload", text);
    return rc ? client_fail(error, &why) : DSDN_OK;
}

/* The names of buckets, each with its zero byte. */
static void note_name(void *self, struct bucket *bucket)
{
    const char *name = bucket_settings(bucket)->name;
    dsdn_text_put(self, name, strlen(name) + 1);
}

static int list_named(struct store *s, const struct dsdn_text *names, struct deployment **list, size_t *cnt, struct dsdn_error *error)
{
    for (size_t at = 0, cap = 0; at < names->len; at += strlen(names->bytes + at) + 1) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct deployment d;
        int rc = store_select(s, names->bytes + at, &why);
        if (!rc) rc = store_record(s, s->bucket, &d, &why);
        if (rc == DSDN_E_INTERRUPTED || rc == DSDN_E_USAGE) return client_fail(error, &why);
        if (rc && rc != DSDN_E_NOT_FOUND) agent_warn(s->client, TR(s->client, "warning: %s: %s"), names->bytes + at, why.message);
        if (rc) continue;
        if (d.intent.type == INTENT_SERVICE) services_remember(s->client, s->options->space, &d);
        if (!ARRAY_ADD(*list, *cnt, cap, d)) return folder_no_memory(error);
    }
    return DSDN_OK;
}

int deploy_list(struct dsdn *client, const struct deploy_options *options, struct deployment **list, size_t *cnt, struct dsdn_error *error)
{
    struct dsdn_text names;
    struct store s;
    *list = NULL;
    *cnt = 0;
    dsdn_text_init(&names, 1 << 24, 0);
    int rc = store_open(&s, client, options, false, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s.space, error, space_list(s.space->space, note_name, &names, error));
    if (rc == DSDN_E_INCOMPLETE && s.space) {
        agent_warn(client, "%s", error->message);
        rc = DSDN_OK;
    }
    if (!rc) rc = dsdn_text_status(&names, error);
    if (!rc) rc = list_named(&s, &names, list, cnt, error);
    dsdn_text_free(&names);
    return store_close(&s, rc);
}
