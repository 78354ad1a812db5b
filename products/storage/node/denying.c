#include "products/network/node/private.h"

#include "log/bucket_objects.h"
#include "roles/dsdn.h"
#include "services/host/list_file.h"
#include "products/storage/node/denied_list.h"
#include "views/events.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    RELOAD_MS = 1000,
    SWEEP_MS = 600000, /* between two searches for files, although nothing seems to have changed */
    SWEEP_SHARE = 20,  /* searching takes at most a twentieth of the time */
    LOSSES_TOLD = 20   /* of each kind, in one sweep */
};

struct denying {
    struct dsdn_denial denial;
    struct stat file;
    uint64_t reload_ms;
    bool is_new; /* the list has not been compared with the log */
    bool sweeping;
    uint64_t swept_digest, earliest_ms, latest_ms; /* of the next sweep */
    uint64_t erased_cnt;
    uint32_t shared_cnt, told_cnt;
    struct dsdn_trouble unreadable, unerased, liable;
};

/* ---- the list ---- */

static int read_list(struct node_service *p, struct dsdn_error *error)
{
    struct denying *d = p->denying;
    struct stat file;
    char *text;
    int rc = list_file_read(p->options->denied, &d->file, &file, &text, error);
    if (!text) return rc;
    rc = denied_list_parse(text, p->options->denied, &d->denial, error);
    free(text);
    if (rc) return rc;
    d->file = file;
    d->is_new = true;
    dsdn_node_deny(p->node, &d->denial);
    dsdn_line(&p->host.lines, DSDN_INFO, "denied", "entries in %s: %u", p->options->denied,
              d->denial.key_cnt);
    return DSDN_OK;
}

int denying_open(struct node_service *p, struct dsdn_error *error)
{
    const struct node_options *o = p->options;
    if (!o->denied && !o->follows_blocklist)
        return o->erases_denied
                   ? dsdn_fail(error, DSDN_E_USAGE, "--erase-denied needs --denied or --follow-blocklist")
                   : DSDN_OK;
    p->denying = calloc(1, sizeof *p->denying);
    if (!p->denying) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the denied list");
    p->denying->denial =
        (struct dsdn_denial){.follows_blocklist = o->follows_blocklist, .erases = o->erases_denied};
    p->denying->is_new = true;
    dsdn_node_deny(p->node, &p->denying->denial);
    return o->denied ? read_list(p, error) : DSDN_OK;
}

void denying_close(struct node_service *p)
{
    if (p->denying) free(p->denying->denial.keys);
    free(p->denying);
}

/* A pipe is read only once: it would be empty the second time. */
void denying_reload(struct node_service *p)
{
    struct denying *d = p->denying;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!d || !S_ISREG(d->file.st_mode) || clock_ticks() < d->reload_ms) return;
    d->reload_ms = clock_ticks() + RELOAD_MS;
    if (read_list(p, &why))
        dsdn_trouble_on(&p->host.lines, &d->unreadable, "denied", why.message,
                        "correct the file; until then the previous list applies");
    else
        dsdn_trouble_off(&p->host.lines, &d->unreadable, "denied");
}

/* ---- notices ---- */

static void tell_limits(const struct node_service *p, const struct dsdn_state *s)
{
    const struct dsdn_denial *denial = &p->denying->denial;
    char site[65], owner[65];
    for (uint32_t i = 0; i < denial->key_cnt; i++) {
        uint32_t row = dsdn_object_find(s, denial->keys[i]);
        const struct dsdn_row_object *o = row == DSDN_NO_ROW ? NULL : dsdn_object_at(s, row);
        if (!o || !bucket_is_head(o->root) ||
            bsearch(o->owner, denial->keys, denial->key_cnt, 32, dsdn_denial_compare))
            continue;
        dsdn_hex_encode(o->object, 32, site);
        dsdn_hex_encode(o->owner, 32, owner);
        dsdn_line(&p->host.lines, DSDN_WARN, "denied",
                  "%.16s is a site or bucket, whose files are NOT denied by this entry; to deny all buckets "
                  "of its space, add: owner %s",
                  site, owner);
    }
}

/* Several holders can erase at once, so a node may learn only afterwards that its copy was the last. */
static void tell_replicas(struct node_service *p, const struct dsdn_denied_replicas *found)
{
    struct denying *d = p->denying;
    char text[300], when[40], object[65];
    if (!found->cnt != !d->told_cnt)
        dsdn_line(&p->host.lines, DSDN_INFO, "denied", "denied replicas to give up: %u", found->cnt);
    d->told_cnt = found->cnt;
    if (!found->liable_cnt) {
        dsdn_trouble_off(&p->host.lines, &d->liable, "denied");
        return;
    }
    event_time(found->slash_ms, when, sizeof when);
    dsdn_hex_encode(found->slash_object, 32, object);
    (void)snprintf(
        text, sizeof text,
        "this node's stake will be slashed at %s for erasing the last copy of object %s (such chunks: %u)",
        when, object, found->liable_cnt);
    dsdn_trouble_on(
        &p->host.lines, &d->liable, "denied", text,
        "before then, have its owner delete it, or have governance block it");
}

static void tell_loss(const struct node_service *p, const struct dsdn_denied_file *file)
{
    char object[65];
    dsdn_hex_encode(file->object, 32, object);
    dsdn_line(&p->host.lines, DSDN_WARN, "denied", "erased the last copy of a chunk of object %s; %s", object,
              file->loss == DSDN_LOSS_STAKE ? "this node's stake will be slashed for that"
                                            : "that costs no stake");
}

/* ---- erasing ---- */

struct sweep {
    struct work_item item;
    struct node_service *program;
    struct dsdn_denied_file *files; /* afterwards, those that were erased */
    uint32_t cnt, shared_cnt;
    uint64_t time_ms;
    struct dsdn_error failure;
};

static bool may_have(struct dsdn_chunks *store, const uint8_t content[32])
{
    struct dsdn_chunk_have have;
    struct dsdn_section section;
    uint32_t size;
    return dsdn_chunks_have(store, content, &have, NULL) || have.place != DSDN_CHUNK_ABSENT ||
           dsdn_chunks_trash_section(store, content, 0, &section, &size, NULL) != DSDN_E_NOT_FOUND;
}

static void sweep_run(struct work_item *item)
{
    struct sweep *w = (struct sweep *)item;
    uint32_t erased = 0;
    for (const struct dsdn_denied_file *file = w->files; file < w->files + w->cnt; file++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (!may_have(w->program->store, file->content)) continue;
        if (file->shared)
            w->shared_cnt++;
        else if (dsdn_chunks_drop(w->program->store, file->content, DSDN_DROP_PURGE, w->time_ms, &why))
            w->failure = why;
        else
            w->files[erased++] = *file;
    }
    w->cnt = erased;
}

static void tell_sweep(struct node_service *p, const struct sweep *w)
{
    const struct dsdn_lines *lines = &p->host.lines;
    uint32_t told[DSDN_LOSS_STAKE + 1] = {0};
    for (uint32_t i = 0; i < w->cnt; i++)
        if (w->files[i].loss && told[w->files[i].loss]++ < LOSSES_TOLD) tell_loss(p, &w->files[i]);
    if (w->cnt) dsdn_line(lines, DSDN_INFO, "denied", "denied chunks erased: %u", w->cnt);
    if (w->shared_cnt > p->denying->shared_cnt)
        dsdn_line(lines, DSDN_WARN, "denied",
                  "denied chunks that stay on disk, because another object has the same bytes: %u",
                  w->shared_cnt);
    if (w->failure.code)
        dsdn_trouble_on(lines, &p->denying->unerased, "denied", w->failure.message,
                        "check the disk; denied chunks cannot be erased");
    else
        dsdn_trouble_off(lines, &p->denying->unerased, "denied");
}

static void sweep_done(struct work_item *item)
{
    struct sweep *w = (struct sweep *)item;
    struct node_service *p = w->program;
    tell_sweep(p, w);
    for (uint32_t i = 0; i < w->cnt; i++)
        dsdn_node_lost(p->node, w->files[i].content); /* an allowed replica may have come meanwhile */
    p->denying->erased_cnt += w->cnt;
    p->denying->shared_cnt = w->shared_cnt;
    p->denying->sweeping = false;
    free(w->files);
    free(w);
}

static void sweep_begin(struct node_service *p, const struct dsdn_state *s, uint32_t me)
{
    struct denying *d = p->denying;
    uint64_t begun_ms = clock_ticks();
    struct sweep *w = malloc(sizeof *w);
    if (!w) return;
    *w = (struct sweep){
        .item = {.run = sweep_run, .done = sweep_done}, .program = p, .time_ms = dsdn_head(s)->time_ms};
    w->files = dsdn_denial_files(&d->denial, s, me, &w->cnt);
    if (!w->files) {
        free(w);
        return;
    }
    d->earliest_ms = begun_ms + RELOAD_MS + SWEEP_SHARE * (clock_ticks() - begun_ms);
    d->latest_ms = begun_ms + SWEEP_MS;
    d->sweeping = true;
    workers_add(p->host.jobs, WORK_HEAL, &w->item);
}

void denying_step(struct node_service *p)
{
    struct denying *d = p->denying;
    if (!d) return;
    const struct dsdn_state *s = host_state(&p->host);
    const struct dsdn_denied_replicas found = dsdn_node_denied(p->node);
    uint32_t me = dsdn_node_find(s, p->key.public_key);
    uint64_t digest = found.digest + s->tables[dsdn_TABLE_block].live_cnt, now_ms = clock_ticks();
    if (d->is_new) tell_limits(p, s);
    tell_replicas(p, &found);
    if (d->is_new || digest != d->swept_digest) d->latest_ms = 0;
    d->is_new = false;
    d->swept_digest = digest;
    if (me != DSDN_NO_ROW && !d->sweeping && now_ms >= d->earliest_ms && now_ms >= d->latest_ms)
        sweep_begin(p, s, me);
}

/* ---- requests and status ---- */

void denying_judge(struct node_service *p, struct request *r)
{
    if (!p->denying || r->visit.refusal) return;
    r->visit.refusal =
        dsdn_denial_judge(&p->denying->denial, host_state(&p->host), r->job.peer.id, &r->job.ask);
    if (r->visit.refusal && r->visit.entry.given) dsdn_node_refused(p->node, r->visit.chunk);
}

bool denying_refuses(const struct node_service *p, const uint8_t object[32])
{
    if (!p->denying) return false;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_object_find(s, object), chunk = row == DSDN_NO_ROW ? row : dsdn_query_chunk(s, row, 0);
    return chunk != DSDN_NO_ROW && dsdn_denies_chunk(&p->denying->denial, s, chunk);
}

void denying_write_status(const struct node_service *p, struct dsdn_text *t)
{
    const struct denying *d = p->denying;
    if (!d) return;
    const struct dsdn_denied_replicas found = dsdn_node_denied(p->node);
    const struct dsdn_trouble *trouble = d->liable.on     ? &d->liable
                                         : d->unerased.on ? &d->unerased
                                                          : &d->unreadable;
    dsdn_text_key(t, "denied");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "entries", d->denial.key_cnt);
    dsdn_text_member_u64(t, "replicas", found.cnt);
    dsdn_text_member_u64(t, "erased", d->erased_cnt);
    dsdn_text_member_u64(t, "shared", d->shared_cnt);
    if (trouble->on) dsdn_text_member_string(t, "warning", trouble->message);
    dsdn_text_close(t, '}');
}
