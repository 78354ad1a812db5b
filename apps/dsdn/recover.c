#include "apps/dsdn/recover.h"

#include "apps/dsdn/backup_server.h"
#include "products/storage/client/backup/restore.h"
#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/bucket_recover.h"
#include "products/storage/client/folders/transplant.h"
#include "log/key_file.h"
#include "roles/tables.h"
#include "products/storage/remote/read_advice.h"
#include "views/events.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TIME_CAP = 40, FAULTS_TOLD = 10, ADDRESS_CAP = BUCKET_ADDRESS_CAP + FOLDER_KEY_CAP };

#define PAY_ELSEWHERE "if this key was stolen, run this in the home of a new account, with --from-key"

struct call {
    struct visit visit; /* first, since it is the `self` of its host */
    const struct recover_flags *flags;
    struct rescue rescue;
    struct dsdn_sign_key old_key;
    struct folder_address source;
    const char *target; /* a folder or an address */
    size_t bucket_cnt;
    struct folder_host host; /* of the visit, before its calls were replaced */
};

static int parse_bucket(const char *text, char buffer[ADDRESS_CAP], struct folder_address *address,
                        struct dsdn_error *error)
{
    (void)snprintf(buffer, ADDRESS_CAP, "%s%s", folder_is_address(text) ? "" : FOLDER_SCHEME, text);
    return folder_address_parse(buffer, address, error);
}

/* As --before takes it. */
static const char *exact_time(uint64_t time_ms, char text[TIME_CAP])
{
    event_time(time_ms, text, TIME_CAP);
    return text;
}

/* ---- listing ---- */

static void print_bucket(void *self, const struct sealed_bucket *b)
{
    char dates[2][TIME_CAP];
    struct dsdn_text *t = answer_item("buckets");
    ((struct call *)self)->bucket_cnt++;
    say_line(spoken("%-24s  space %u  %s, the last of %s  locked until %s"), *b->name ? b->name : "?",
             b->space, SPOKEN_COUNTED(b->seal_cnt, "seal", "seals"), exact_time(b->last_ms, dates[0]),
             lock_date(b->locked_ms, dates[1]));
    client_describe_name(t, "name", *b->name ? b->name : NULL);
    dsdn_text_member_u64(t, "space", b->space);
    dsdn_text_member_u64(t, "seals", b->seal_cnt);
    client_describe_time(t, "first_sealed_ms", b->first_ms);
    client_describe_time(t, "last_sealed_ms", b->last_ms);
    client_describe_time(t, "locked_until_ms", b->locked_ms);
}

static int list_sealed_buckets(struct call *c, struct dsdn_error *error)
{
    answer_list("buckets");
    int rc = client_rescue_list(&c->rescue, print_bucket, c, error);
    return rc || c->bucket_cnt ? rc
                               : dsdn_fail(error, DSDN_E_NOT_FOUND, "the log holds no seal of this key%s",
                                           c->flags->before ? " from before that time" : "");
}

static void print_seal(const struct found_seal *seal)
{
    char dates[2][TIME_CAP];
    struct dsdn_text *t = answer_item("seals");
    exact_time(seal->row.declared_ms, dates[0]);
    lock_date(seal->row.locked_ms, dates[1]);
    if (seal->fault.code)
        say_line(spoken("%s  until %s  not usable: %s"), dates[0], dates[1], seal->fault.message);
    else if (*seal->snapshot)
        say_line(spoken("%s  until %s  snapshot %s"), dates[0], dates[1], seal->snapshot);
    else
        say_line(spoken("%s  until %s  versions of commit %llu"), dates[0], dates[1],
                 (unsigned long long)seal->generation);
    client_describe_time(t, "sealed_ms", seal->row.declared_ms);
    client_describe_time(t, "locked_until_ms", seal->row.locked_ms);
    client_describe_name(t, "snapshot", *seal->snapshot ? seal->snapshot : NULL);
    dsdn_text_member_u64(t, "generation", seal->generation);
    dsdn_text_member_hex(t, "root", seal->row.root, sizeof seal->row.root);
    client_describe_name(t, "fault", seal->fault.code ? seal->fault.message : NULL);
}

/* ---- copying ---- */

/* Returns how many seals could not be read. */
static size_t warn_of_faults(const struct call *c)
{
    const struct recovery *r = &c->rescue.recovery;
    char date[TIME_CAP];
    size_t faults = 0, unread = 0;
    for (const struct found_seal *seal = r->seals; seal < r->seals + r->seal_cnt; seal++) {
        unread += seal->fault.code == DSDN_E_IO;
        if (seal->fault.code && faults++ < FAULTS_TOLD)
            agent_warn(c->visit.session.client, spoken("warning: the seal of %s is left out: %s"),
                       exact_time(seal->row.declared_ms, date), seal->fault.message);
    }
    dsdn_text_member_u64(answer_details(), "seals_left_out", faults);
    return unread;
}

static void tell_state(const struct call *c)
{
    const struct recovery *r = &c->rescue.recovery;
    const struct dsdn *a = c->visit.session.client;
    struct dsdn_text *t = answer_details();
    char date[TIME_CAP];
    exact_time(r->newest->row.declared_ms, date);
    if (r->base) agent_info(a, spoken("recovering snapshot %s"), r->base->snapshot);
    if (r->base != r->newest)
        agent_info(a, spoken("recovering the versions that were sealed by %s and are still locked"), date);
    if (r->deleted_cnt && !c->flags->versions)
        agent_warn(
            a,
            spoken(
                "warning: left out as deleted by then: %s; an earlier --before or --versions brings them back"),
            SPOKEN_COUNTED(r->deleted_cnt, "file", "files"));
    if (r->may_lack_old)
        agent_warn(
            a, "%s",
            spoken(
                "warning: the bucket is older than its locks, so files whose lock has ended are missing; check the backup with its own tool"));
    client_describe_name(t, "snapshot", r->base ? r->base->snapshot : NULL);
    client_describe_time(t, "sealed_ms", r->newest->row.declared_ms);
    dsdn_text_member_u64(t, "deleted", r->deleted_cnt);
    dsdn_text_member_u64(t, "expired", r->expired_cnt);
}

static int on_wait(void *self, struct dsdn_error *error)
{
    return client_rescue_wait(&((struct call *)self)->rescue, error);
}

static int on_turn(void *self, struct dsdn_error *error)
{
    return client_rescue_turn(&((struct call *)self)->rescue, error);
}

static int on_fund(void *self, uint64_t bytes, uint64_t files, const struct bucket_settings *settings, struct dsdn_error *error)
{
    int rc = ((struct call *)self)->host.fund(self, bytes, files, settings, error);
    return rc == DSDN_E_INCOMPLETE ? dsdn_fail(error, rc, "this account cannot pay for the new bucket; " PAY_ELSEWHERE) : rc;
}

/* Nothing may then ask for tokens for the account. */
static void suspect_own_key(struct call *c)
{
    c->host = c->visit.folders.host;
    c->visit.folders.host.fund = on_fund;
    read_payer_advise(c->visit.session.client->reads, PAY_ELSEWHERE);
    withhold_rent_warnings();
}

static int copy_to_bucket(struct call *c, const struct folder_place *from, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    struct folder_bucket want = {.which = 0};
    int rc = folder_resolve(&v->folders, c->target, FOLDER_PREFIX | FOLDER_NEW, &v->place, error);
    if (!rc)
        rc = client_bucket_settings(v->place.name, folder_is_public(from), NULL, 0, &want.settings, error);
    if (rc) return rc;
    if (v->place.bucket && folder_is_public(&v->place) != folder_is_public(from))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "only one of the two buckets is public; choose another, or recover into a folder");
    if (!c->flags->from_key)
        agent_warn(
            v->session.client, "%s",
            spoken(
                "warning: the new bucket belongs to the same key; if that was stolen, use a new home and --from-key"));
    return folder_transplant(&v->folders, from, &v->place, &want, error);
}

static int copy_state(struct call *c, struct folder_place *state, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    const struct found_seal *base = c->rescue.recovery.base;
    const struct folder_totals *totals = &v->folders.totals;
    const char *prefix = c->source.key;
    struct folder_place from = *state;
    (void)snprintf(from.key, sizeof from.key, "%s%s", prefix,
                   *prefix && prefix[strlen(prefix) - 1] != '/' ? "/" : "");
    v->place = from;
    v->place.bucket = NULL;
    v->folders.options.no_ignore = true;
    int rc = folder_is_address(c->target) ? copy_to_bucket(c, &from, error)
                                          : folder_receive(&v->folders, &from, c->target, error);
    if (rc == DSDN_E_EXISTS) {
        const struct dsdn_error why = *error;
        return dsdn_fail(error, rc, "%s; --force replaces them", why.message);
    }
    if (totals->failed && !folder_is_address(c->target))
        agent_warn(v->session.client, "%s",
                   spoken("keys that are not file names, and objects with SSE-C, can be recovered into a bucket with -o dsdn://BUCKET"));
    if (!rc && base) rc = backup_report_gaps(&(struct backup_source){&v->folders, state, base->snapshot, prefix, NULL, 0}, error);
    if (rc || (rc = visit_finish(v, false, error)) || totals->copied + totals->updated + totals->unchanged)
        return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "that state has no files%s; try an earlier --before, or --versions",
                     *prefix ? " in this folder" : "");
}

static int use_state(struct call *c, struct dsdn_error *error)
{
    struct visit *v = &c->visit;
    const struct recovery *r = &c->rescue.recovery;
    struct folder_place state = {.bucket = r->state, .id = r->id, .is_folder = true, .exists = true};
    memcpy(state.name, c->source.name, sizeof state.name);
    v->folders.host.wait = on_wait;
    v->folders.host.turn = on_turn;
    v->folders.host.rewind = NULL;
    if (!c->flags->serves && !c->flags->restores) return copy_state(c, &state, error);
    memcpy(state.name, bucket_settings(r->state)->name, sizeof state.name); /* it may be a spare */
    v->folders.space = r->space;
    v->folders.key = &c->rescue.key;
    if (c->flags->serves) return backup_serve(v, &state, error);
    if (r->base) return restore_state(v, &state, r->base->snapshot, c->source.key, c->target, error);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no locked snapshot; `dsdn bucket recover` reads its locked versions");
}

static int recover(struct call *c, struct dsdn_error *error)
{
    const struct recovery *r = &c->rescue.recovery;
    const struct recover_options options = {c->visit.session.options->at, c->flags->versions};
    int rc = client_rescue_find(&c->rescue, c->source.name, error);
    if (rc) return rc;
    client_describe_name(answer_details(), "name", c->source.name);
    dsdn_text_member_u64(answer_details(), "space", c->rescue.number);
    dsdn_text_member_u64(answer_details(), "later_seals", r->later_cnt);
    if (r->later_cnt)
        agent_info(c->visit.session.client, spoken("ignoring %s from that time on"),
                   SPOKEN_COUNTED(r->later_cnt, "seal", "seals"));
    for (size_t i = 0; c->flags->list && i < r->seal_cnt; i++) print_seal(&r->seals[i]);
    if (c->flags->list) return DSDN_OK;
    rc = client_rescue_open(&c->rescue, &options, error);
    size_t unread = warn_of_faults(c);
    if (!rc) tell_state(c);
    if (!rc) rc = use_state(c, error);
    if (!rc && !unread && r->expired_cnt)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rest is recovered, but the nodes no longer have %s whose lock has ended",
                         COUNTED(r->expired_cnt, "version", "versions"));
    if ((rc && rc != DSDN_E_NOT_FOUND) || !unread) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "no node delivered %s, so files may be missing or outdated; try again later",
                     COUNTED(unread, "seal", "seals"));
}

/* ---- the commands ---- */

static int read_before(const char *text, uint64_t *before_ms, struct dsdn_error *error)
{
    struct client_moment moment;
    *before_ms = UINT64_MAX;
    if (!text || !strcmp(text, "now")) return DSDN_OK;
    if (client_moment_parse(text, &moment, error) || moment.kind != MOMENT_TIME)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--before takes a time such as 2026-01-31 or 2026-01-31T12:00Z, or `now`");
    warn_of_future(text, &moment);
    *before_ms = moment.number;
    return DSDN_OK;
}

static int check_usage(const struct call *c, const struct options *o, uint32_t cnt, struct dsdn_error *error)
{
    bool lists = cnt == 1 || c->flags->list;
    if (cnt > (o->output ? 2U : 3U) || (cnt > 1 && !*c->source.name) ||
        (c->flags->serves && (lists || c->target || *c->source.key)) ||
        (lists ? c->target || o->at || o->force || c->flags->versions : !c->target && !c->flags->serves))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "usage: dsdn bucket recover NAME --before TIME -o FOLDER|dsdn://BUCKET, the same with --serve for -o, or recover [NAME --list]");
    if (o->at && bucket_snapshot_name_check(o->at, NULL))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "here --at takes the name of a snapshot; --before takes a time");
    if (lists || c->flags->before) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "a thief can add false seals, so give --before with a time at which the key was still safe, or --before now");
}

int command_bucket_recover(const struct options *o, const struct recover_flags *flags,
                           const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct call c = {.flags = flags, .target = arguments->cnt > 2 ? arguments->items[2] : o->output};
    char address[ADDRESS_CAP];
    int rc = arguments->cnt > 1 ? parse_bucket(arguments->items[1], address, &c.source, error) : DSDN_OK;
    if (!rc) rc = check_usage(&c, o, arguments->cnt, error);
    if (!rc) rc = read_before(flags->before, &c.rescue.before_ms, error);
    if (!rc && flags->from_key) rc = dsdn_key_file_load(flags->from_key, &c.old_key, error);
    if (rc) return rc;
    bool writes = c.target && folder_is_address(c.target);
    rc = visit_open_as(&c.visit, o, (struct client_space_options){.writes = writes, .nodes_only = !writes},
                       error);
    if (!rc) {
        if (!flags->from_key && (!flags->before || strcmp(flags->before, "now") != 0)) suspect_own_key(&c);
        c.rescue.space = c.visit.space;
        c.rescue.master = flags->from_key ? &c.old_key : &c.visit.session.client->key;
        rc = arguments->cnt > 1 ? recover(&c, error) : list_sealed_buckets(&c, error);
    }
    client_rescue_close(&c.rescue);
    dsdn_sign_wipe(&c.old_key);
    return visit_close(&c.visit, rc);
}

static void print_lock(const struct dsdn_row_object *row)
{
    char dates[2][TIME_CAP], id[65];
    const char *kind = bucket_is_volume(row->root) ? "volume" : "seal";
    struct dsdn_text *t = answer_item("locks");
    dsdn_hex_encode(row->object, sizeof row->object, id);
    say_line(spoken("%-6s  %s  until %s  %12llu  %s"), kind, exact_time(row->declared_ms, dates[0]),
             lock_date(row->locked_ms, dates[1]), (unsigned long long)row->declared_bytes, id);
    dsdn_text_member_string(t, "kind", kind);
    client_describe_id(t, "id", row->object);
    client_describe_time(t, "declared_ms", row->declared_ms);
    client_describe_time(t, "locked_until_ms", row->locked_ms);
    dsdn_text_member_u64(t, "paid_bytes", row->declared_bytes);
}

static int list_locks(struct visit *v, const struct bucket_id *id, struct dsdn_error *error)
{
    struct dsdn_row_object *rows;
    char address[BUCKET_ADDRESS_CAP];
    size_t cnt, seals = 0;
    int rc = client_locks_in_log(v->session.client, id->owner, &rows, &cnt, error);
    answer_list("locks");
    dsdn_text_member_string(answer_details(), "address", client_bucket_address(id, address));
    for (size_t i = 0; i < cnt; i++) {
        if (!client_locks_is_of(&rows[i], id)) continue;
        seals += !bucket_is_volume(rows[i].root);
        print_lock(&rows[i]);
    }
    free(rows);
    return rc || seals
               ? rc
               : dsdn_fail(error, DSDN_E_INCOMPLETE,
                           "the log holds no seal of this bucket, so nothing in it is safe from its key");
}

int command_bucket_locks(const struct options *o, const struct cli_arguments *arguments,
                         struct dsdn_error *error)
{
    struct folder_address parsed;
    struct visit v;
    char address[ADDRESS_CAP];
    if (arguments->cnt != 2 || parse_bucket(arguments->items[1], address, &parsed, error) || *parsed.key)
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn bucket locks NAME|dsdn://OWNER/HEAD");
    int rc = visit_open_as(&v, o, (struct client_space_options){.nodes_only = true}, error);
    if (!rc && *parsed.name) bucket_id_of(&v.space->key, parsed.name, &parsed.id);
    return visit_close(&v, rc ? rc : list_locks(&v, &parsed.id, error));
}
