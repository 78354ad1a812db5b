#include "services/host/checkpoints.h"

#include "roles/dsdn.h"
#include "sinks/join/declare.h"
#include "statemachine/behind.h"
#include "statemachine/checkpoint.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    NEWEST_KEPT = 3,   /* validators may be late */
    COMPLETE_KEPT = 2, /* a download may be running when the next one is complete */
    MODEST_STEP_BYTES = 64 << 20,
    BUNDLE_MAX = 4096  /* a validator cannot make every newcomer download more */
};

void checkpoints_path(const struct checkpoints *k, uint64_t sequence, const char *kind, char path[CHECKPOINTS_PATH_CAP])
{
    snprintf(path, CHECKPOINTS_PATH_CAP, "%s/checkpoints/%012llu.%s", k->data, (unsigned long long)sequence, kind);
}

static void log_path(const struct checkpoints *k, uint64_t sequence, char path[CHECKPOINTS_PATH_CAP])
{
    snprintf(path, CHECKPOINTS_PATH_CAP, "%s/log/checkpoints/%012llu.checkpoint", k->data, (unsigned long long)sequence);
}

static bool is_far_behind(const struct checkpoints *k)
{
    return k->follow && dsdn_follow_is_far_behind(k->follow);
}

static struct kept_checkpoint *find(struct checkpoints *k, uint64_t sequence)
{
    for (uint32_t i = 0; i < k->cnt; i++)
        if (k->kept[i].offered.declared.sequence == sequence) return &k->kept[i];
    return NULL;
}

struct kept_checkpoint *checkpoints_find(struct checkpoints *k, uint64_t sequence)
{
    struct kept_checkpoint *c = find(k, sequence);
    return c && !c->skipped ? c : NULL;
}

bool checkpoints_newest(const struct checkpoints *k, struct dsdn_declared *newest)
{
    uint32_t end = k->cnt;
    while (end && (!k->kept[end - 1].complete || k->kept[end - 1].skipped)) end--;
    if (end) *newest = k->kept[end - 1].offered.declared;
    return end;
}

/* ---- declarations ---- */

static int read_declarations(const struct checkpoints *k, uint64_t sequence, struct dsdn_buffer *out,
                             struct dsdn_error *error)
{
    char path[CHECKPOINTS_PATH_CAP];
    *out = (struct dsdn_buffer){NULL, 0, 0};
    checkpoints_path(k, sequence, "declarations", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_DECLARATIONS_MAX, &out->bytes, &out->len, error);
    out->cap = out->len;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* Would a follower that knows these signers accept this checkpoint? */
static bool convinces(const struct checkpoints *k, const struct dsdn_signers *signers, const struct kept_checkpoint *c)
{
    struct dsdn_buffer declarations;
    bool enough = !read_declarations(k, c->offered.declared.sequence, &declarations, NULL) &&
                  !dsdn_signers_check(signers, &c->offered.declared,
                                      (struct dsdn_view){declarations.bytes, declarations.len}, NULL, NULL);
    dsdn_buffer_free(&declarations);
    return enough;
}

static bool is_complete(const struct checkpoints *k, const struct dsdn_state *s, const struct kept_checkpoint *c)
{
    struct dsdn_signers signers = {.cnt = 0};
    bool enough = !dsdn_signers_of(s, &signers, NULL) && convinces(k, &signers, c);
    dsdn_signers_free(&signers);
    return enough;
}

/* ---- files ---- */

static int describe(const char *path, struct offered_checkpoint *offered, struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    int rc = dsdn_checkpoint_info(&dsdn_io_system, path, &info, error);
    if (rc) return rc;
    *offered = (struct offered_checkpoint){
        .declared.sequence = info.sequence - 1, .bytes = info.bytes, .height = info.origin_height, .time_ms = info.time_ms};
    memcpy(offered->declared.root, info.roots.state, 32);
    return DSDN_OK;
}

static int link_from_log(const struct checkpoints *k, uint64_t sequence, struct dsdn_error *error)
{
    char from[CHECKPOINTS_PATH_CAP], to[CHECKPOINTS_PATH_CAP];
    log_path(k, sequence, from);
    checkpoints_path(k, sequence, "checkpoint", to);
    (void)unlink(to);
    return link(from, to) == 0 ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot link %.200s", to);
}

static int describe_skipped(const struct checkpoints *k, uint64_t sequence, struct offered_checkpoint *offered)
{
    char path[CHECKPOINTS_PATH_CAP];
    uint8_t *root;
    size_t len;
    checkpoints_path(k, sequence, "skipped", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, 32, &root, &len, NULL);
    if (rc) return rc;
    *offered = (struct offered_checkpoint){.declared.sequence = sequence};
    if (len == 32) memcpy(offered->declared.root, root, 32);
    free(root);
    return len == 32 ? DSDN_OK : DSDN_E_TRUNCATED;
}

static int save_skipped(const struct checkpoints *k, const struct dsdn_declared *declared, struct dsdn_error *error)
{
    char path[CHECKPOINTS_PATH_CAP];
    checkpoints_path(k, declared->sequence, "skipped", path);
    return dsdn_io_write_file(&dsdn_io_system, path, declared->root, 32, error);
}

/* Gives a skipped checkpoint its file. */
static bool write_skipped(struct checkpoints *k, struct kept_checkpoint *c)
{
    const uint64_t sequence = c->offered.declared.sequence;
    char path[CHECKPOINTS_PATH_CAP];
    struct offered_checkpoint own;
    struct dsdn_error why = DSDN_ERROR_INIT;
    log_path(k, sequence, path);
    int rc = k->follow ? dsdn_follow_write_skipped(k->follow, sequence, &why) : dsdn_fail(&why, DSDN_E_USAGE, "the log is not open");
    if (!rc) rc = describe(path, &own, &why);
    if (!rc && !dsdn_equal32(own.declared.root, c->offered.declared.root)) rc = dsdn_fail(&why, DSDN_E_ROOT, "the log leads to another root");
    if (!rc) rc = link_from_log(k, sequence, &why);
    if (rc) {
        dsdn_line(k->lines, DSDN_WARN, "checkpoint", "the checkpoint after batch %llu is not kept for newcomers: %s",
                  (unsigned long long)sequence, why.message);
        return false;
    }
    checkpoints_path(k, sequence, "skipped", path);
    (void)unlink(path);
    c->offered = own;
    c->skipped = false;
    k->skipped_bytes = own.bytes;
    return true;
}

/* ---- what is kept ---- */

/* A flag is an empty file.  One that is lost costs a checkpoint for newcomers, not the log. */
static bool has_flag(const struct checkpoints *k, const struct kept_checkpoint *c, const char *flag)
{
    char path[CHECKPOINTS_PATH_CAP];
    checkpoints_path(k, c->offered.declared.sequence, flag, path);
    return access(path, F_OK) == 0;
}

static void set_flag(const struct checkpoints *k, const struct kept_checkpoint *c, const char *flag)
{
    char path[CHECKPOINTS_PATH_CAP];
    checkpoints_path(k, c->offered.declared.sequence, flag, path);
    (void)dsdn_io_write_file(&dsdn_io_system, path, "", 0, NULL);
}

static void drop(struct checkpoints *k, uint32_t at)
{
    static const char *const kinds[] = {"step", "complete", "declarations", "checkpoint", "skipped"};
    char path[CHECKPOINTS_PATH_CAP];
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        checkpoints_path(k, k->kept[at].offered.declared.sequence, kinds[i], path);
        (void)unlink(path);
    }
    k->cnt--;
    memmove(k->kept + at, k->kept + at + 1, (k->cnt - at) * sizeof *k->kept);
}

static int restore_step(const struct checkpoints *k, uint64_t next, struct dsdn_engine **engine)
{
    char path[CHECKPOINTS_PATH_CAP];
    if (!next) {
        int rc = dsdn_engine_new(&dsdn_catalogue, NULL, engine, NULL);
        return rc ? rc : dsdn_engine_genesis(*engine, k->genesis->bytes, k->genesis->len, NULL);
    }
    checkpoints_path(k, next - 1, "checkpoint", path);
    return dsdn_checkpoint_restore(&dsdn_catalogue, &(struct dsdn_checkpoint_options){.threads = 1, .skip_verify = true}, &dsdn_io_system, path,
                                   engine, NULL, NULL);
}

/* A newcomer reaches what follows kept[at] from the last step before it, or from the genesis. */
static int load_step_signers(struct checkpoints *k, uint32_t at)
{
    struct dsdn_engine *engine = NULL;
    while (at && !k->kept[at - 1].step) at--;
    const uint64_t next = at ? k->kept[at - 1].offered.declared.sequence + 1 : 0;
    if (k->step_signers.validators && k->step_next == next) return DSDN_OK;
    dsdn_signers_free(&k->step_signers);
    k->step_next = next;
    int rc = restore_step(k, next, &engine);
    if (!rc) rc = dsdn_signers_of(dsdn_engine_state(engine), &k->step_signers, NULL);
    dsdn_engine_free(engine);
    return rc;
}

/* k->cnt: there is none. */
static uint32_t next_complete(const struct checkpoints *k, uint32_t at)
{
    while (++at < k->cnt && !k->kept[at].complete) {}
    return at;
}

/* kept[at] is needed when the next complete checkpoint cannot be reached without it. */
static bool is_needed(struct checkpoints *k, uint32_t at)
{
    const uint32_t next = next_complete(k, at);
    bool needed = next == k->cnt || load_step_signers(k, at) || !convinces(k, &k->step_signers, &k->kept[next]);
    if (!is_far_behind(k)) dsdn_signers_free(&k->step_signers);
    return needed;
}

static bool has_room_for_step(const struct checkpoints *k, uint32_t at)
{
    uint64_t bytes = k->kept[at].offered.bytes;
    if (k->kept[at].skipped && k->follow) bytes = MAX(k->skipped_bytes, dsdn_checkpoint_least_bytes(dsdn_follow_engine(k->follow)));
    for (uint32_t i = 0; i < at; i++) bytes += k->kept[i].step ? k->kept[i].offered.bytes : 0;
    return !k->modest || bytes <= MODEST_STEP_BYTES;
}

static void prune(struct checkpoints *k)
{
    uint32_t complete_left = 0;
    for (uint32_t i = 0; i < k->cnt; i++) complete_left += k->kept[i].complete;
    for (uint32_t i = 0; i + NEWEST_KEPT - k->modest < k->cnt; i++) {
        struct kept_checkpoint *c = &k->kept[i];
        complete_left -= c->complete;
        if (c->step || (c->complete && complete_left + k->modest < COMPLETE_KEPT)) continue;
        if (!c->complete || !has_room_for_step(k, i) || !is_needed(k, i)) {
            drop(k, i--);
            continue;
        }
        if (c->skipped && (!write_skipped(k, c) || !has_room_for_step(k, i))) {
            drop(k, i--);
            continue;
        }
        c->step = true;
        set_flag(k, c, "step");
    }
}

void checkpoints_draw_near(struct checkpoints *k)
{
    for (uint32_t i = 0; i < k->cnt; i++) {
        struct kept_checkpoint *c = &k->kept[i];
        if (!c->skipped) continue;
        const bool is_wanted = has_room_for_step(k, i) && (c->complete ? is_needed(k, i) : next_complete(k, i) == k->cnt);
        if (!is_wanted || !write_skipped(k, c)) drop(k, i--);
    }
    dsdn_signers_free(&k->step_signers);
}

static struct kept_checkpoint *insert(struct checkpoints *k, const struct offered_checkpoint *offered)
{
    if (k->cnt == OFFER_CHECKPOINTS_MAX) drop(k, 0);
    uint32_t at = k->cnt++;
    for (; at && k->kept[at - 1].offered.declared.sequence > offered->declared.sequence; at--) k->kept[at] = k->kept[at - 1];
    k->kept[at] = (struct kept_checkpoint){.offered = *offered};
    return &k->kept[at];
}

int checkpoints_open(struct checkpoints *k, struct dsdn_error *error)
{
    char path[CHECKPOINTS_PATH_CAP];
    snprintf(path, sizeof path, "%s/checkpoints", k->data);
    DIR *dir = mkdir(path, 0700) == 0 || errno == EEXIST ? opendir(path) : NULL;
    if (!dir) return dsdn_fail_errno(error, errno, "opening the directory %s", path);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        struct offered_checkpoint offered;
        char *kind;
        uint64_t sequence = strtoull(entry->d_name, &kind, 10);
        checkpoints_path(k, sequence, "checkpoint", path);
        const bool skipped = strcmp(kind, ".skipped") == 0 && access(path, F_OK) != 0;
        if (skipped ? describe_skipped(k, sequence, &offered) : strcmp(kind, ".checkpoint") != 0 || describe(path, &offered, NULL)) continue;
        if (offered.declared.sequence != sequence) continue;
        struct kept_checkpoint *c = insert(k, &offered);
        c->skipped = skipped;
        c->complete = has_flag(k, c, "complete");
        c->step = !skipped && has_flag(k, c, "step");
    }
    closedir(dir);
    return DSDN_OK;
}

void checkpoints_close(struct checkpoints *k)
{
    dsdn_signers_free(&k->step_signers);
    k->follow = NULL;
}

/* ---- a batch ---- */

/* Finds the checkpoint that a declaration is about, and keeps it from now on.  *c is NULL if it is gone. */
static int keep(struct checkpoints *k, const struct dsdn_ev_checkpoint_declared *event, struct kept_checkpoint **c,
                struct dsdn_error *error)
{
    char from[CHECKPOINTS_PATH_CAP];
    struct offered_checkpoint own = {.declared.sequence = event->sequence};
    log_path(k, event->sequence, from);
    *c = find(k, event->sequence);
    if (*c && dsdn_equal32((*c)->offered.declared.root, event->root)) return DSDN_OK;
    const bool has_file = !describe(from, &own, NULL);
    const bool is_gone = !has_file && !(k->follow && dsdn_follow_skipped_root(k->follow, event->sequence, own.declared.root));
    if (is_gone && !*c) return DSDN_OK;
    if (is_gone || !dsdn_equal32(own.declared.root, event->root))
        return dsdn_fail(error, DSDN_E_ROOT, "its root is not the one that this program computed");
    if (*c) drop(k, (uint32_t)(*c - k->kept)); /* its history was rolled back */
    *c = NULL;
    if (!has_file && !is_far_behind(k)) return DSDN_OK;
    int rc = has_file ? link_from_log(k, event->sequence, error) : save_skipped(k, &own.declared, error);
    if (rc) return rc;
    *c = insert(k, &own);
    (*c)->skipped = !has_file;
    return DSDN_OK;
}

static int store(struct checkpoints *k, const struct dsdn_state *s, const struct dsdn_ev_checkpoint_declared *event,
                 enum dsdn_declaration_kind kind, struct dsdn_view bytes, struct dsdn_error *error)
{
    char path[CHECKPOINTS_PATH_CAP];
    struct dsdn_buffer declarations;
    struct kept_checkpoint *c;
    bool added = false;
    int rc = keep(k, event, &c, error);
    if (rc || !c) return rc;
    checkpoints_path(k, event->sequence, "declarations", path);
    rc = read_declarations(k, event->sequence, &declarations, error);
    if (!rc) rc = dsdn_declarations_add(&declarations, kind, bytes, &added, error);
    if (added) rc = dsdn_io_write_file(&dsdn_io_system, path, declarations.bytes, declarations.len, error);
    dsdn_buffer_free(&declarations);
    if (!rc && !c->complete && is_complete(k, s, c)) {
        c->complete = true;
        set_flag(k, c, "complete");
        if (!c->skipped)
            dsdn_line(k->lines, DSDN_INFO, "checkpoint", "serving the declared checkpoint after batch %llu",
                      (unsigned long long)event->sequence);
    }
    prune(k);
    return rc;
}

static void take_declaration(struct checkpoints *k, const struct dsdn_state *s, const struct dsdn_prepared *batch,
                             const struct dsdn_bundle *bundle, const struct dsdn_op *op)
{
    struct dsdn_ev_checkpoint_declared event;
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool sequencer = bundle->kind == DSDN_BUNDLE_AUTHORITY;
    struct dsdn_view bytes = {bundle->events - DSDN_BUNDLE_LEN, DSDN_BUNDLE_LEN + (size_t)bundle->events_len};
    char author[65] = "the sequencer";
    if (dsdn_event_decode(&dsdn_event_table.events[op->event], op->version, op->payload, op->len, &event, NULL)) return;
    if (!sequencer && (bytes.len > BUNDLE_MAX || !dsdn_declare_expected(s, bundle->author, event.sequence))) return;
    if (sequencer)
        bytes = (struct dsdn_view){batch->batch.bytes, batch->batch.len};
    else
        dsdn_hex_encode(bundle->author, 32, author);
    if (store(k, s, &event, sequencer ? DSDN_DECLARATION_BATCH : DSDN_DECLARATION_BUNDLE, bytes, &why))
        dsdn_line(k->lines, DSDN_ERROR_LINE, "checkpoint", "the declaration of %s for batch %llu is not kept: %s", author,
                  (unsigned long long)event.sequence, why.message);
}

void checkpoints_applied(struct checkpoints *k, const struct dsdn_state *s, const struct dsdn_prepared *batch)
{
    if (!dsdn_batch_takeover(batch->batch.bytes)) {
        memcpy(k->batch, batch->batch.bytes, sizeof k->batch);
        k->has_batch = true;
    }
    for (const struct dsdn_prepared_bundle *b = batch->bundles; b && b < batch->bundles + batch->bundle_cnt; b++)
        for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++)
            if (batch->ops[op].event == dsdn_EVENT_checkpoint_declared)
                take_declaration(k, s, batch, &b->bundle, &batch->ops[op]);
}
