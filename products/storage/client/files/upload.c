#include "products/storage/client/files/upload.h"

#include "products/storage/client/files/files.h"
#include "products/storage/client/files/get.h"
#include "products/storage/client/files/holders.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/files/names.h"
#include "products/storage/client/files/spare.h"
#include "products/storage/client/files/tier.h"
#include "products/storage/client/files/upload_checks.h"
#include "products/storage/client/files/upload_obstacle.h"
#include "client/light.h"
#include "client/local.h"
#include "client/money/rent.h"

#include "log/hash.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/economy/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/queries.h"
#include "products/storage/files/pace.h"
#include "products/storage/files/resume.h"
#include "products/storage/files/seen.h"
#include "sinks/transfer/away.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    LOOK_MS = 10000, /* when so long nothing moved, who is to blame is looked for, again and again */
    YIELD_MS = 250,  /* a command that waits for the home's lock tries twice in this time */
    PAUSE_MS = 1000,
    BRIEF_PAUSE_MS = 10,
    LINE_CAP = 320
};

/* The `user` of a push. */
struct pushing {
    struct sending *sending; /* NULL: unused */
    uint32_t index;
    struct dsdn_pace pace;
};

struct sending {
    struct dsdn *agent;
    struct dsdn_put_options put; /* prepared */
    bool for_workload;
    struct dsdn_upload *upload;
    int fd; /* -1: the content comes from put.read */
    struct stat file;  /* at the start of ... */
    uint32_t attempt;  /* ... this attempt to read it, counted from 1 */
    uint8_t noted[32]; /* the object that stands in the list as on its way; zeros: none ... */
    bool printed;      /* ... with its print */
    uint8_t compared[32]; /* the last object that was compared with the other versions of the name */
    bool known;           /* the same upload was stored before, and is the current version */
    struct quote quote;
    struct kept_census census;
    bool alike;               /* a file of this name and size is declared: it may be this one */
    uint8_t current[32];      /* a private version that differs at most in its content ... */
    uint8_t current_hash[32]; /* ... and the hash of that; zeros: none */
    bool paid;
    struct rent_payment payment;
    uint64_t lock_cost;   /* that the user has accepted; 0: not asked yet */
    uint8_t credited[32]; /* the declared object whose fees the quote left out; zeros: none */
    int stage; /* that was reported last */
    char told[LINE_CAP]; /* the last milestone */
    struct upload_obstacle obstacle;
    bool stalled; /* nothing has moved since that was looked for */
    struct away_list declining; /* the nodes that responded, but could not store a chunk */
    struct pushing pushes[DSDN_FILE_PARALLEL_MAX];
    uint8_t *leaf; /* of a streamed chunk */
    struct copy_watch copies;
    uint64_t moved_ms; /* the last progress */
    uint64_t looked_ms; /* the last progress, or search for the obstacle */
    struct dsdn_upload_status moved; /* as of that progress */
    enum dsdn_upload_next next;
    bool is_over;
    bool is_shown; /* of several files, the first that is not over */
    bool has_company; /* other files are on their way at the same time */
    uint8_t last_tier;
    char journal[AGENT_PATH_LEN];
};

/* Files that share their batches. */
struct group {
    struct sending *files;
    uint32_t cnt;
    uint32_t current; /* the one that an error is about */
};

static void status_of(const struct sending *s, struct dsdn_upload_status *status)
{
    dsdn_upload_status(s->upload, status);
    if (s->stalled && (s->obstacle.silent || s->obstacle.declines)) memcpy(status->node, s->obstacle.node, sizeof status->node);
    status->silent |= status->awaits && s->obstacle.silent && memcmp(status->node, s->obstacle.node, sizeof status->node) == 0;
    if (away_listed(&s->declining, dsdn_load64(status->node))) status->silent = status->away = false;
}

static void progress_line(const struct sending *s, const struct dsdn_upload_status *status, char text[LINE_CAP])
{
    dsdn_upload_say(status, s->agent->words, text, LINE_CAP);
    size_t len = strlen(text);
    if (s->stalled) (void)snprintf(text + len, LINE_CAP - len, "%s", s->obstacle.remark);
}

/* ---- the file ---- */

/* A file that has grown is read once more, because its writer may have finished.  If it keeps growing, its beginning is stored. */
static int file_size(void *self, uint64_t *size, struct dsdn_error *error)
{
    struct sending *s = self;
    struct dsdn_upload_status status = {.changed = 0};
    struct stat now;
    *size = s->put.size;
    if (s->fd < 0) return DSDN_OK;
    if (fstat(s->fd, &now) != 0) return dsdn_fail_errno(error, errno, "reading the size of the file");
    if (s->upload) dsdn_upload_status(s->upload, &status);
    if (s->attempt != status.changed + 1) s->file = now;
    s->attempt = status.changed + 1;
    *size = (uint64_t)(status.changed && now.st_size > s->file.st_size ? s->file.st_size : now.st_size);
    return DSDN_OK;
}

static int file_read(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *error)
{
    const struct sending *s = self;
    if (s->fd >= 0) return dsdn_io_read_at(&dsdn_io_system, s->fd, bytes, len, offset, "the file", error);
    int rc = len ? s->put.read(s->put.self, offset, bytes, len) : DSDN_OK;
    return rc ? dsdn_fail(error, rc, "the read callback failed at offset %llu", (unsigned long long)offset) : DSDN_OK;
}

/* ---- the log ---- */

static int look(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                struct dsdn_upload_seen *seen, struct dsdn_error *error)
{
    const struct sending *sending = self;
    const struct dsdn_state *s = follower_state(&sending->agent->follower);
    (void)error;
    dsdn_seen_upload(s, dsdn_head(s)->time_ms, sending->agent->key.public_key, object, (uint8_t)sending->put.copies, chunk,
                     seen);
    if (!sending->for_workload || !seen->rf) return DSDN_OK;
    /* A workload takes a file with the copies that it was declared with. */
    if (seen->live >= seen->rf) seen->live = (uint8_t)sending->put.copies;
    seen->rf = 0;
    return DSDN_OK;
}

static int next_nonce(void *self, uint64_t *nonce, struct dsdn_error *error)
{
    (void)error;
    *nonce = agent_nonce(((struct sending *)self)->agent);
    return DSDN_OK;
}

static int submit(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *error)
{
    return agent_submit(((struct sending *)self)->agent, bundle, len, error);
}

/* ---- nodes ---- */

static int read_leaf(void *user, uint32_t leaf, const uint8_t **bytes)
{
    struct pushing *p = user;
    const struct pushing *pushes = p->sending->pushes;
    uint64_t now_ms = clock_ticks();
    for (const struct pushing *other = pushes; other < pushes + DSDN_FILE_PARALLEL_MAX; other++)
        if (other != p && other->sending && dsdn_pace_holds(&other->pace, leaf, now_ms)) return DSDN_E_AGAIN;
    if (p->sending->put.erasure_data) dsdn_pace_sent(&p->pace, leaf, now_ms);
    *bytes = p->sending->leaf;
    return dsdn_upload_leaf(p->sending->upload, p->index, leaf, p->sending->leaf, NULL);
}

static int send_chunk(void *self, const struct dsdn_upload_parcel *p, struct dsdn_error *error)
{
    struct sending *s = self;
    struct dsdn_upload_status status;
    struct pushing *unused = s->pushes;
    while (unused->sending) unused++; /* an upload has no more parcels */
    if (!p->bytes && !s->leaf && !(s->leaf = malloc(DSDN_LEAF_BYTES)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    dsdn_upload_status(s->upload, &status);
    const struct dsdn_state *state = follower_state(&s->agent->follower);
    uint32_t row = dsdn_query_object(state, s->agent->key.public_key, status.object);
    struct dsdn_push push = {.chunk = p->key,
                             .node = p->node,
                             .offer = {.object = status.object,
                                       .content = p->chunk.content,
                                       .life = row == DSDN_NO_ROW ? 0 : dsdn_object_at(state, row)->life,
                                       .index = p->chunk.index,
                                       .size = p->chunk.size,
                                       .hashes = p->hashes},
                             .bytes = p->bytes,
                             .midstates = p->midstates,
                             .others = p->others,
                             .read = p->bytes ? NULL : read_leaf,
                             .user = unused};
    dsdn_transfer_id id;
    int rc = dsdn_client_push(s->agent->transfers.client, &push, clock_ticks(), &id, error);
    if (!rc) *unused = (struct pushing){.sending = s, .index = p->chunk.index};
    if (!rc && status.coded && !p->bytes) unused->pace = dsdn_pace_begin(clock_ticks());
    return rc;
}

static void note_declined(struct sending *s, const struct dsdn_client_out *out)
{
    char node[17];
    dsdn_hex_encode(out->node, 8, node);
    if (!away_listed(&s->declining, dsdn_load64(out->node)))
        agent_info(s->agent, out->code == DSDN_E_NO_SPACE ? TR(s->agent, "node %s refused a chunk: it has no free space")
                                                          : TR(s->agent, "node %s refused a chunk: its disk failed"), node);
    away_note(&s->declining, dsdn_load64(out->node), DSDN_E_IO, clock_ticks());
}

static void on_out(void *self, const struct dsdn_client_out *out)
{
    const struct group *g = self;
    struct sending *s = g->files + g->cnt - 1;
    while (s > g->files && (uintptr_t)out->user < (uintptr_t)s) s--; /* `user` is a member of its file */
    if (out->user == &s->copies) {
        if (client_copies_take(&s->copies, out)) s->moved_ms = clock_ticks();
        return;
    }
    if (out->declined) note_declined(s, out);
    if (out->what != DSDN_CLIENT_DONE) return;
    struct pushing *p = out->user;
    p->sending = NULL;
    dsdn_upload_sent(s->upload, p->index, out->code);
}

/* ---- telling ---- */

/* Milestones are each phase, the copies once the log has all chunks, and nodes that do not respond.  The wait for a missing node
 * can be long, so each change in the number of copies is one too.  The files of a workload have milestones only while they are held up. */
static void show(struct sending *s, bool end)
{
    struct dsdn_upload_status status;
    char text[LINE_CAP];
    if (!s->is_shown) return;
    status_of(s, &status);
    progress_line(s, &status, text);
    bool copies = status.phase == DSDN_UPLOAD_WAITING && status.declared == status.chunks;
    int what = status.away ? -2 : status.full ? -3 : 4 * (int)status.phase + 2 * copies + status.silent;
    if (what >= 0 && copies && status.planned < status.rf) what += 256 * (1 + (int)status.live);
    uint64_t done = status.phase == DSDN_UPLOAD_READING ? 0 : status.sent < status.chunks ? status.size / status.chunks * status.sent : status.size;
    if (status.streamed) done = status.delivered;
    bool is_held_up = what < 0 || status.silent || (copies && status.planned < status.rf);
    bool is_milestone = (what != s->stage || (s->stalled && strcmp(text, s->told) != 0)) && (!s->for_workload || is_held_up);
    if (is_milestone) strcpy(s->told, text);
    agent_progress(s->agent, &(struct dsdn_progress){done, status.size, text, is_milestone, end && !s->for_workload});
    s->stage = what;
}

/* ---- the list of files ---- */

/* Adds nothing for copies and the default cipher, whose prints and journals keep their names. */
static void hash_coding(struct dsdn_sha256 *hash, const struct dsdn_put_options *o)
{
    struct dsdn_file_erasure erasure = client_quote_erasure(o);
    if (erasure.data) dsdn_sha256_update(hash, &erasure, sizeof erasure);
    if (client_quote_enc(o) == DSDN_FILE_AES) dsdn_sha256_update(hash, "\0aes", 4);
    if (client_tier_of(o)) dsdn_sha256_update(hash, (uint8_t[]){0, 't', client_tier_of(o)}, 3);
}

/* hash: of the file's bytes. */
static void print_of(const struct dsdn_put_options *o, const uint8_t owner[32], const uint8_t hash[32], const char *name, uint8_t out[32])
{
    struct dsdn_sha256 print;
    uint8_t how[2] = {o->is_public, (uint8_t)o->copies};
    dsdn_sha256_init(&print);
    dsdn_sha256_update(&print, hash, 32);
    dsdn_sha256_update(&print, owner, 32);
    dsdn_sha256_update(&print, how, sizeof how);
    hash_coding(&print, o);
    if (o->reader_cnt) dsdn_sha256_update(&print, o->readers, 32 * (size_t)o->reader_cnt);
    dsdn_sha256_update(&print, name, strlen(name));
    dsdn_sha256_final(&print, out);
}

static void describe(const struct sending *s, const struct dsdn_upload_status *status, struct file_entry *e)
{
    *e = (struct file_entry){
        .size = status->size, .stored = status->phase == DSDN_UPLOAD_STORED, .has_print = true, .name = s->put.name};
    memcpy(e->object, status->object, 32);
    if (status->phase != DSDN_UPLOAD_READING)
        print_of(&s->put, s->agent->key.public_key, status->hash, s->put.name, e->print);
}

/* What the cache has of earlier uploads from here. */
struct earlier {
    const struct dsdn *agent;
    struct file_entry wanted; /* by its print, or else by name and size; of any object unless one is set */
    bool found;               /* with all its copies */
    uint8_t declared[32];     /* a match that the log has, perhaps unfinished; zeros: none */
};

static bool is_earlier(void *self, const struct file_entry *e)
{
    struct earlier *t = self;
    const struct dsdn *a = t->agent;
    const struct dsdn_state *s = follower_state(&a->follower);
    if (!dsdn_zero32(t->wanted.object) && !dsdn_equal32(e->object, t->wanted.object)) return true;
    if (t->wanted.has_print ? !e->has_print || !dsdn_equal32(e->print, t->wanted.print)
                            : e->size != t->wanted.size || strcmp(e->name, t->wanted.name) != 0)
        return true;
    if (client_quote_object(a, e->object) != DSDN_NO_ROW) memcpy(t->declared, e->object, 32);
    t->found = dsdn_object_replicated(s, dsdn_query_object(s, a->key.public_key, e->object));
    return !t->found;
}

/* ---- versions ---- */

/* A manifest shows how many readers there are, but not who they are: only the cache knows that. */
static bool same_readers(const struct sending *s, const uint8_t object[32], const struct manifest *m)
{
    const struct dsdn_put_options *o = &s->put;
    struct earlier t = {.agent = s->agent, .wanted.has_print = true};
    if (m->reader_cnt != 1 + o->reader_cnt) return false;
    memcpy(t.wanted.object, object, 32);
    print_of(o, s->agent->key.public_key, m->file.hash, m->file.name, t.wanted.print);
    return !o->reader_cnt || (!client_files_each(s->agent->options.home, is_earlier, &t, NULL) && t.found);
}

static bool has_other_tier(const struct sending *s, uint32_t row)
{
    return s->put.tier && tier_of_object(dsdn_object_at(follower_state(&s->agent->follower), row)) != client_tier_of(&s->put);
}

/* A private file gets a random object, so it is compared with the current version of its name.  If that cannot be determined or
 * read, the file is stored as a new version, which is never wrong. */
static int find_current(struct sending *s, uint64_t size, struct dsdn_error *error)
{
    struct dsdn *a = s->agent;
    struct dsdn_version *v = NULL;
    struct manifest m;
    struct names n;
    bool newest = false;
    int rc = client_names_open(&n, a, a->key.public_key, error);
    if (!rc) rc = client_names_current(&n, s->put.name, &v, error);
    if (!rc && v && v->size == size) rc = client_names_is_newest(&n, s->put.name, v->object, &newest, error);
    if (!rc && newest) rc = client_get_manifest(a, a->key.public_key, v->object, &m, error);
    if (!rc && newest) {
        const struct dsdn_state *state = follower_state(&a->follower);
        uint32_t row = dsdn_query_object(state, a->key.public_key, v->object);
        s->alike = dsdn_object_replicated(state, row) && dsdn_object_at(state, row)->rf == s->put.copies && !has_other_tier(s, row) &&
                   m.file.erasure.data == s->put.erasure_data && m.file.erasure.parity == s->put.erasure_parity &&
                   m.file.enc == client_quote_enc(&s->put) && strcmp(m.file.type, s->put.type ? s->put.type : "") == 0 && same_readers(s, v->object, &m);
    }
    if (s->alike) {
        memcpy(s->current, v->object, 32);
        memcpy(s->current_hash, m.file.hash, 32);
    }
    client_names_close(&n);
    if (rc == DSDN_E_INTERRUPTED) return rc;
    if (error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return DSDN_OK;
}

/* A public file's object follows from its content, so it is enough to ask whether reading it first could save a payment. */
static int find_alike(struct sending *s, uint64_t size, struct dsdn_error *error)
{
    struct earlier t = {.agent = s->agent, .wanted = {.size = size, .name = s->put.name}};
    if (!s->put.is_public) return find_current(s, size, error);
    int rc = client_files_each(s->agent->options.home, is_earlier, &t, error);
    s->alike = !dsdn_zero32(t.declared); /* as in client_upload_quote */
    return rc;
}

/* The log already has this upload's object, and a later version of the name.  A workload refers to its files by object, and does
 * not care. */
static int is_superseded(struct sending *s, const uint8_t object[32], bool *superseded, struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->agent->follower);
    uint32_t row = dsdn_query_object(state, s->agent->key.public_key, object);
    struct names n;
    bool newest = true;
    *superseded = false;
    if (s->for_workload || row == DSDN_NO_ROW || dsdn_object_gone(state, dsdn_object_at(state, row))) return DSDN_OK;
    int rc = client_names_open(&n, s->agent, s->agent->key.public_key, error);
    if (!rc) rc = client_names_is_newest(&n, s->put.name, object, &newest, error);
    client_names_close(&n);
    *superseded = !rc && !newest;
    return rc;
}

/* The upload would otherwise declare the object again and again, and pay gas each time.
 * object NULL: it has to be declared in any case. */
static int check_price(const struct sending *s, const uint8_t *object, struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->agent->follower);
    if (s->known || !dsdn_rent_known(state) || !dsdn_storage_price(state) ||
        !dsdn_tariff_refusal(state, dsdn_head(state)->time_ms) ||
        client_quote_object(s->agent, object) != DSDN_NO_ROW)
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE, "%s",
        TR(s->agent, "the network takes no new files until its validators report a token price again (STALE_PRICE)"));
}

/* The declaration follows the payment without waiting for it, unless another file's quote needs to see it. */
static int pay_quote(struct sending *s, struct dsdn_error *error)
{
    bool asks = s->put.lock_s && !s->lock_cost && !s->known;
    int rc = asks ? client_lock_agree(s->agent, &s->put, &s->quote, &s->lock_cost, error) : DSDN_OK;
    if (!rc) rc = client_rent_begin(s->agent, &s->quote, !s->for_workload, &s->payment, error);
    return rc || !s->has_company ? rc : client_rent_finish(s->agent, &s->payment, error);
}

/* Versions are ordered by their declaration, so a superseded object has to be declared again to become current.  A public one keeps
 * its name, and with it its URL, which requires deleting it first. */
static int declare_again(struct sending *s, const uint8_t object[32], bool resumed, struct dsdn_error *error)
{
    bool is_public = s->put.is_public;
    int rc = client_rent_finish(s->agent, &s->payment, error);
    if (!rc) rc = check_price(s, NULL, error);
    if (!rc && is_public)
        rc = client_lock_refuse(
            s->agent, object,
            "it cannot be stored again as the newest version of its name; delete the newer versions instead",
            error);
    if (rc) return rc;
    agent_info(s->agent, "%s", TR(s->agent, "a newer version has this name; storing this content again to make it the current version"));
    if (is_public) {
        s->paid = true;
        memset(s->credited, 0, 32);
        client_quote_money(s->agent, &s->put, NULL, &s->quote);
        rc = pay_quote(s, error);
    }
    if (!rc) rc = client_rent_finish(s->agent, &s->payment, error); /* nothing is deleted that is not paid to come back */
    if (!rc && is_public)
        rc = agent_do(s->agent, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = object}, error);
    if (!rc && resumed) dsdn_upload_restart(s->upload);
    return rc;
}

/* Runs once for each object of the upload, before anything of it is sent. */
static int compare_versions(struct sending *s, const struct dsdn_upload_status *status, struct dsdn_error *error)
{
    const struct dsdn_put_options *o = &s->put;
    bool superseded, read = status->phase != DSDN_UPLOAD_READING;
    if (dsdn_zero32(status->object) || dsdn_equal32(status->object, s->compared) || (o->is_public && !read)) return DSDN_OK;
    memcpy(s->compared, status->object, 32);
    int rc = is_superseded(s, status->object, &superseded, error);
    if (rc || superseded) return rc ? rc : declare_again(s, status->object, status->resumed, error);
    const struct dsdn_state *state = follower_state(&s->agent->follower);
    uint32_t row = dsdn_query_object(state, s->agent->key.public_key, status->object);
    if (o->tier && client_quote_object(s->agent, status->object) != DSDN_NO_ROW && has_other_tier(s, row))
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s is already stored with --tier %s; delete it first, or choose another --name", o->name,
                         tier_terms[tier_of_object(dsdn_object_at(state, row))].name);
    s->known = o->is_public ? dsdn_object_replicated(state, row) &&
                                  (s->for_workload || dsdn_object_at(state, row)->rf == s->put.copies)
                            : read && row == DSDN_NO_ROW && !status->resumed &&
                                  dsdn_equal32(status->hash, s->current_hash);
    return DSDN_OK;
}

/* ---- paying and remembering ---- */

/* Before any byte leaves: at once, or when the file was read and turned out to be another one. */
/* The upload goes ahead, because more nodes may be about to join. */
static int warn_of_few_nodes(const struct sending *s, struct dsdn_error *error)
{
    struct dsdn *a = s->agent;
    struct quote_placement plan;
    uint32_t pieces = (uint32_t)(s->put.erasure_data + s->put.erasure_parity);
    int rc = client_quote_placement(a, &s->put, &plan, error);
    if (!rc && plan.operators < pieces)
        agent_warn(a, TR(a, "warning: %u pieces, but only %s; whoever has several wallets can get enough pieces to destroy the file"),
                   pieces, TR_COUNTED(a, plan.operators, "operator", "operators"));
    if (!rc && !plan.copies)
        agent_warn(a, "%s", TR(a, "no node can take a copy now, so this upload waits; a new node gets chunks a minute after its registration"));
    else if (!rc && plan.copies < s->put.copies)
        agent_warn(a, TR(a, "only %s can take a copy now, but this upload pays for %s and waits for all of them"),
                   TR_COUNTED(a, plan.copies, "node", "nodes"), TR_COUNTED(a, s->put.copies, "copy", "copies"));
    return rc;
}

static int pay_ahead(struct sending *s, struct dsdn_error *error)
{
    struct dsdn_upload_status status;
    dsdn_upload_status(s->upload, &status);
    if (s->alike && status.phase == DSDN_UPLOAD_READING) return DSDN_OK;
    int rc = check_price(s, status.object, error);
    bool restarted = !dsdn_zero32(s->credited) && !dsdn_equal32(s->credited, status.object);
    if (rc || (s->paid && !restarted) || (s->known && !s->put.days)) return rc;
    if ((rc = client_rent_finish(s->agent, &s->payment, error))) return rc;
    s->paid = true;
    memset(s->credited, 0, 32);
    if (client_quote_object(s->agent, status.object) != DSDN_NO_ROW) memcpy(s->credited, status.object, 32);
    client_quote_money(s->agent, &s->put, s->known ? s->noted : status.object, &s->quote);
    rc = s->known ? DSDN_OK : warn_of_few_nodes(s, error);
    return rc ? rc : pay_quote(s, error);
}

/* Once the object has a name it can be found by that of the file.  What a file that changed began anew with takes the place of what
 * it was before. */
static int note(struct sending *s, const struct dsdn_upload_status *status, struct dsdn_error *error)
{
    struct file_entry e;
    bool read = status->phase != DSDN_UPLOAD_READING;
    if (dsdn_zero32(status->object) || (dsdn_equal32(status->object, s->noted) && s->printed == read)) return DSDN_OK;
    describe(s, status, &e);
    int rc = dsdn_zero32(s->noted) || dsdn_equal32(s->noted, e.object) ? DSDN_OK : client_files_put(s->agent->options.home, s->noted, NULL, error);
    memcpy(s->noted, s->known && !s->put.is_public ? s->current : e.object, 32);
    s->printed = read;
    return rc || s->known ? rc : client_files_put(s->agent->options.home, s->noted, &e, error);
}

static int remember(const struct sending *s, const char *journal, struct dsdn_error *error)
{
    struct dsdn_upload_status status;
    struct file_entry e;
    dsdn_upload_status(s->upload, &status);
    describe(s, &status, &e);
    if (!s->known) return client_files_put(s->agent->options.home, s->noted, &e, error);
    (void)unlink(journal); /* of an upload that need not be */
    if (!s->for_workload) agent_info(s->agent, "%s", TR(s->agent, "this file is already stored"));
    e.stored = true;
    return s->put.is_public ? client_files_put(s->agent->options.home, s->noted, &e, error) : DSDN_OK;
}

struct journal_name {
    char hex[33];
};

/* Each combination of file and options has a journal of its own.  `file` is the whole path, or "" for a callback.  o NULL: the
 * name that earlier releases gave the journal of that file, whatever its options. */
static struct journal_name name_journal(const char *file, const uint8_t *genesis, const uint8_t *owner, const struct dsdn_put_options *o)
{
    struct journal_name name;
    uint8_t hash[32];
    struct dsdn_sha256 all;
    dsdn_sha256_init(&all);
    dsdn_sha256_update(&all, file, strlen(file));
    if (o) {
        uint8_t options[2] = {o->is_public, (uint8_t)o->copies};
        dsdn_sha256_update(&all, genesis, 32);
        dsdn_sha256_update(&all, owner, 32);
        dsdn_sha256_update(&all, options, sizeof options);
        hash_coding(&all, o);
        if (o->reader_cnt) dsdn_sha256_update(&all, o->readers, 32 * (size_t)o->reader_cnt);
        dsdn_sha256_update(&all, o->name, strlen(o->name));
        if (o->type) dsdn_sha256_update(&all, "/", 1);
        if (o->type) dsdn_sha256_update(&all, o->type, strlen(o->type));
    }
    dsdn_sha256_final(&all, hash);
    dsdn_hex_encode(hash, 16, name.hex);
    return name;
}

/* kind: "upload" or "census". */
static int path_beside_journal(const struct dsdn *a, const char *kind, struct journal_name name, char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    char file[48];
    (void)snprintf(file, sizeof file, "%s-%s", kind, name.hex);
    return client_path(a->options.home, file, path, error);
}

static int rename_beside_journal(const struct dsdn *a, const char *kind, struct journal_name old, struct journal_name own, struct dsdn_error *error)
{
    char from[AGENT_PATH_LEN], to[AGENT_PATH_LEN];
    int rc = path_beside_journal(a, kind, old, from, error);
    if (rc || (rc = path_beside_journal(a, kind, own, to, error))) return rc;
    if (rename(from, to) == 0) return dsdn_io_sync_parent(&dsdn_io_system, to, error);
    return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "renaming %s", from);
}

/* Gives a journal of an earlier release the name of the options that it records.  Its census goes first, so that a kill leaves the journal
 * to be found again.  It stays if that name is taken, or if it has readers: it records their number, but not who they are. */
static int convert_old_journal(const struct dsdn *a, const char *file, struct dsdn_error *error)
{
    const struct journal_name old = name_journal(file, NULL, NULL, NULL);
    char path[AGENT_PATH_LEN];
    struct dsdn_resume r;
    int rc = path_beside_journal(a, "upload", old, path, error);
    if (rc || access(path, F_OK) != 0) return rc;
    rc = dsdn_resume_read(&dsdn_io_system, path, &r, error);
    dsdn_resume_free(&r);
    if (rc || (r.file.enc && dsdn_file_reader_cnt(r.head) > 1)) return rc;
    const struct dsdn_put_options recorded = {.name = r.file.name,
                                              .type = *r.file.type ? r.file.type : NULL,
                                              .is_public = r.file.enc == DSDN_FILE_PLAIN,
                                              .cipher = r.file.enc == DSDN_FILE_AES ? "aes" : NULL,
                                              .copies = r.rf,
                                              .erasure_data = r.file.erasure.data,
                                              .erasure_parity = r.file.erasure.parity};
    const struct journal_name own = name_journal(file, r.genesis, r.owner, &recorded);
    if ((rc = path_beside_journal(a, "upload", own, path, error)) || access(path, F_OK) == 0) return rc;
    rc = rename_beside_journal(a, "census", old, own, error);
    return rc ? rc : rename_beside_journal(a, "upload", old, own, error);
}

static int find_journal(struct sending *s, struct dsdn_error *error)
{
    const struct dsdn *a = s->agent;
    char file[PATH_MAX] = "";
    if (s->put.path && !realpath(s->put.path, file)) return dsdn_fail_errno(error, errno, "resolving %s", s->put.path);
    const struct journal_name name = name_journal(file, a->follower.genesis.hash, a->key.public_key, &s->put);
    int rc = convert_old_journal(a, file, error);
    if (!rc) rc = path_beside_journal(a, "census", name, s->census.path, error);
    return rc ? rc : path_beside_journal(a, "upload", name, s->journal, error);
}

static int open_upload(struct sending *s, struct dsdn_error *error)
{
    const struct dsdn_upload_world world = {
        .self = s, .size = file_size, .read = file_read, .look = look, .nonce = next_nonce, .submit = submit, .send = send_chunk};
    const struct dsdn_upload_options upload = {.io = &dsdn_io_system,
                                               .journal = s->journal,
                                               .genesis = s->agent->follower.genesis.hash,
                                               .key = &s->agent->key,
                                               .name = s->put.name,
                                               .type = s->put.type,
                                               .enc = client_quote_enc(&s->put),
                                               .rf = (uint8_t)s->put.copies,
                                               .tier = client_tier_of(&s->put),
                                               .erasure = client_quote_erasure(&s->put),
                                               .readers = s->put.readers,
                                               .layout = s->quote.layout,
                                               .read_first = s->alike,
                                               .may_use_thread = true,
                                               .reader_cnt = s->put.reader_cnt};
    int rc = find_journal(s, error);
    return rc ? rc : dsdn_upload_open(&upload, &world, &s->upload, error);
}

/* An earlier run may have revealed this upload's keys if it left a journal, or a stored file that may be this one. */
static int open_census(struct sending *s, struct dsdn_error *error)
{
    struct dsdn_upload_status status;
    dsdn_upload_status(s->upload, &status);
    return client_census_open(s->agent, &s->census, status.resumed || s->alike, error);
}

static bool moved_on(const struct dsdn_upload_status *a, const struct dsdn_upload_status *b)
{
    return a->phase != b->phase || a->read != b->read || a->streamed != b->streamed || a->sent != b->sent ||
           a->declared != b->declared || a->stored != b->stored || a->live != b->live ||
           a->changed != b->changed || a->away != b->away || a->full != b->full;
}

/* A workload needs one copy of its files: it does not wait for a node that is away or missing.  The journal
 * stays. */
static bool serves(const struct sending *s)
{
    struct dsdn_upload_status status;
    status_of(s, &status);
    return s->for_workload && status.phase == DSDN_UPLOAD_WAITING && status.declared == status.chunks &&
           status.live && (status.silent || (status.planned < status.rf && status.live >= status.planned));
}

/* The command that would add the missing space or node may be waiting for the home's lock.  The upload pauses while another
 * command has it, and has no transaction under way.
 * A caller that holds the lock for more than this upload keeps it. */
static int let_others_write(struct dsdn *a, const struct dsdn_upload_status *status, struct dsdn_error *error)
{
    if (a->depth > 1 || !status->asked || status->declared < status->chunks) return DSDN_OK;
    agent_unlock_home(a);
    clock_sleep(YIELD_MS);
    return agent_lock_home(a, true, error);
}

/* A request to the log advances by one step in each turn.  The stages of a streamed upload do not overlap
 * with those requests, so it takes short turns after each progress. */
static uint32_t pause_of(const struct sending *s, const struct dsdn_upload_status *status)
{
    return status->streamed && clock_ticks() - s->moved_ms < PAUSE_MS ? BRIEF_PAUSE_MS : PAUSE_MS;
}

static int watch_progress(struct sending *s, struct dsdn_upload_status *now, struct dsdn_error *error)
{
    if (moved_on(&s->moved, now)) {
        s->moved = *now;
        s->stalled = false;
        s->moved_ms = s->looked_ms = clock_ticks();
        if (s->next != DSDN_UPLOAD_DONE) show(s, false);
    } else if (clock_ticks() - s->looked_ms > LOOK_MS) {
        s->obstacle = client_upload_obstacle(s->agent, now);
        s->stalled = true;
        show(s, false);
        uint64_t paused = clock_ticks();
        int rc = let_others_write(s->agent, now, error);
        s->looked_ms = clock_ticks();
        if (s->looked_ms - paused > LOOK_MS) s->moved_ms = s->looked_ms;
        if (!rc) client_copies_ask(s->agent, now->object, &s->copies);
        return rc;
    } else if (clock_ticks() - s->moved_ms > s->agent->timeout_ms) {
        char text[LINE_CAP];
        status_of(s, now);
        progress_line(s, now, text);
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s; run the command again to resume", text);
    }
    return DSDN_OK;
}

static int advance(struct sending *s, struct dsdn_error *error)
{
    struct dsdn *a = s->agent;
    struct dsdn_upload_status now;
    int rc = client_rent_has_ended(a, &s->payment) ? client_rent_finish(a, &s->payment, error) : DSDN_OK;
    if (a->refused.code) dsdn_upload_refused(s->upload, &a->refused);
    if (a->transfers.client && dsdn_client_is_far(a->transfers.client)) dsdn_upload_widen(s->upload);
    if (!rc) rc = dsdn_upload_step(s->upload, clock_ticks(), &s->next, error);
    dsdn_upload_status(s->upload, &now);
    if (!rc) rc = compare_versions(s, &now, error);
    if (!rc) rc = note(s, &now, error);
    if (!rc) rc = pay_ahead(s, error);
    return rc ? rc : watch_progress(s, &now, error);
}

/* False if all files are over.  Otherwise *pause_ms is the shortest that one of them asks for. */
static bool plan_turn(struct group *g, uint32_t *pause_ms)
{
    bool goes_on = false;
    *pause_ms = PAUSE_MS;
    for (struct sending *s = g->files; s < g->files + g->cnt; s++) {
        s->is_over = s->is_over || s->next == DSDN_UPLOAD_DONE || s->known || serves(s);
        if (s->is_over) continue;
        s->is_shown = !goes_on;
        goes_on = true;
        *pause_ms = MIN(*pause_ms, s->next == DSDN_UPLOAD_WAIT ? pause_of(s, &s->moved) : 0);
    }
    return goes_on;
}

static int begin(struct sending *s, struct dsdn_error *error)
{
    struct dsdn *a = s->agent;
    struct dsdn_upload_status status;
    int rc = client_quote_check_erasure(a, &s->put, error);
    if (!rc) rc = client_tier_offer_file(a, &s->put, error);
    if (!rc && !s->for_workload) client_upload_warn_if_hiding(a, &s->put);
    if (!rc) rc = find_alike(s, s->put.size, error);
    s->last_tier = rc || s->for_workload ? TIER_NONE : client_tier_left_out(a, &s->put);
    if (!rc) rc = client_quote_cut(a, &s->put, &s->quote, error);
    if (!rc) rc = open_upload(s, error);
    if (!rc && !s->for_workload) rc = open_census(s, error);
    if (!rc) rc = pay_ahead(s, error);
    if (rc) return rc;
    s->next = DSDN_UPLOAD_WORK;
    s->looked_ms = s->moved_ms = clock_ticks();
    dsdn_upload_status(s->upload, &status);
    return compare_versions(s, &status, error);
}

static int conclude(struct sending *s, struct dsdn_error *error)
{
    struct dsdn *a = s->agent;
    s->is_shown = true;
    int rc = client_rent_finish(a, &s->payment, error);
    if (!rc && !s->for_workload) rc = client_audit_holders(a, s->noted, error);
    if (!rc && !s->known) show(s, true);
    if (!rc && !s->known && s->last_tier) client_tier_warn_if_lost(a, s->put.name, s->noted, s->last_tier);
    if (!rc) rc = remember(s, s->journal, error);
    if (!rc && s->known && !s->paid && !a->as_work_account)
        rc = client_rent_keep_alive(a, a->key.public_key, 0, error);
    if (!rc && !s->for_workload) rc = client_spare_copies(a, s->noted, s->upload, &s->census, s->known, error);
    if (!rc && s->put.lock_s) rc = client_lock_upload(a, &s->put, s->noted, s->lock_cost, error);
    return rc;
}

static int for_each(struct group *g, int (*step)(struct sending *, struct dsdn_error *), struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < g->cnt && !rc; i++) {
        g->current = i;
        if (step != advance || !g->files[i].is_over) rc = step(&g->files[i], error);
    }
    return rc;
}

static int store(struct dsdn *a, struct group *g, struct dsdn_error *error)
{
    uint32_t pause_ms;
    int rc = for_each(g, begin, error);
    if (!rc) rc = agent_open_transfers(a, error);
    a->out = on_out;
    a->self = g;
    while (!rc && plan_turn(g, &pause_ms)) {
        rc = agent_turn(a, pause_ms, error);
        if (!rc) rc = for_each(g, advance, error);
    }
    if (!rc) rc = for_each(g, conclude, error);
    agent_close_transfers(a);
    return rc;
}

static int open_file(struct sending *s, const struct dsdn_put_options *options, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = client_copy_in(&s->put, sizeof s->put, options, error);
    bool named = s->put.name != NULL;
    if (!rc) rc = client_quote_prepare(&s->put, error);
    if (rc) return rc;
    if (dsdn_file_name_check(s->put.name, strlen(s->put.name), &why))
        return dsdn_fail(error, DSDN_E_USAGE, "%s: %s", why.message, named ? "choose another --name" : "choose another name with --name");
    if (s->put.path && (s->fd = open(s->put.path, O_RDONLY | O_CLOEXEC)) < 0) return dsdn_fail_errno(error, errno, "opening %s", s->put.path);
    return DSDN_OK;
}

static int put_files(struct dsdn *a, const struct upload_file *files, uint32_t cnt, bool for_workload, struct dsdn_error *error)
{
    struct group g = {.files = calloc(cnt, sizeof *g.files)};
    int rc = g.files ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    while (!rc && g.cnt < cnt) {
        g.current = g.cnt++;
        g.files[g.current] = (struct sending){.agent = a, .for_workload = for_workload, .fd = -1, .stage = -1, .has_company = cnt > 1};
        rc = open_file(&g.files[g.current], files[g.current].put, error);
    }
    if (!rc) rc = agent_begin_light(a, AGENT_WRITES, error);
    if (!rc) rc = agent_end_light(a, store(a, &g, error), error);
    if (rc && rc != DSDN_E_INTERRUPTED && files[g.current].source) dsdn_error_at(error, files[g.current].source, DSDN_NO_OFFSET);
    for (uint32_t i = 0; i < g.cnt; i++) {
        struct sending *s = &g.files[i];
        if (!rc && s->attempt) rc = client_upload_check_unchanged(a, s->put.path, s->fd, &s->file, error);
        if (!rc && files[i].object) memcpy(files[i].object, s->noted, 32);
        if (s->fd >= 0) close(s->fd);
        free(s->census.census.nodes);
        dsdn_upload_free(s->upload);
        free(s->leaf);
    }
    free(g.files);
    return rc;
}

int dsdn_put_file(struct dsdn *client, const struct dsdn_put_options *options, uint8_t object[32], struct dsdn_error *error)
{
    struct dsdn_put_options put;
    struct client_source source;
    int rc = client_copy_in(&put, sizeof put, options, error);
    if (rc) return rc;
    put.struct_size = sizeof put;
    rc = client_source_open(&source, &client->options, &put, false, error);
    if (!rc) rc = client_upload_check_secrets(&client->options, &put, error);
    if (!rc) rc = client_upload_checked(client, &put, object, error);
    client_source_close(&source);
    return rc;
}

int client_upload_checked(struct dsdn *a, const struct dsdn_put_options *put, uint8_t object[32], struct dsdn_error *error)
{
    return put_files(a, &(struct upload_file){.put = put, .object = object}, 1, false, error);
}

/* Files of one name would share a journal. */
static bool have_own_names(const struct upload_file *files, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        for (uint32_t j = 0; j < i; j++)
            if (strcmp(files[i].put->name, files[j].put->name) == 0) return false;
    return true;
}

/* On the user's own lease, a file's quote counts the files before it only once they are declared. */
int client_upload_for_workload(struct dsdn *a, const struct upload_file *files, uint32_t cnt, struct dsdn_error *error)
{
    const uint32_t at_once = a->as_work_account && have_own_names(files, cnt) ? cnt : 1;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < cnt && !rc; i += at_once) rc = put_files(a, files + i, at_once, true, error);
    return rc;
}

int client_upload_quote(const struct dsdn *a, const struct dsdn_put_options *put, struct dsdn_view bytes,
                        struct quote *q, enum upload_extent *extent, struct dsdn_error *error)
{
    uint8_t hash[32];
    dsdn_sha256(bytes.bytes, bytes.len, hash);
    return client_upload_quote_hashed(a, put, hash, q, extent, error);
}

bool client_upload_find(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t hash[32], uint8_t object[32])
{
    struct earlier t = {.agent = a, .wanted.has_print = true};
    print_of(put, a->key.public_key, hash, put->name, t.wanted.print);
    if (client_files_each(a->options.home, is_earlier, &t, NULL) || !t.found) return false;
    memcpy(object, t.declared, 32);
    return true;
}

int client_upload_quote_hashed(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t hash[32],
                               struct quote *q, enum upload_extent *extent, struct dsdn_error *error)
{
    struct earlier t = {.agent = a, .wanted.has_print = true};
    print_of(put, a->key.public_key, hash, put->name, t.wanted.print);
    *q = (struct quote){0};
    int rc = client_files_each(a->options.home, is_earlier, &t, error);
    *extent = t.found ? UPLOAD_NOTHING : dsdn_zero32(t.declared) ? UPLOAD_ALL : UPLOAD_REST;
    if (!rc && !t.found) rc = client_quote_cut(a, put, q, error);
    if (!rc && *extent == UPLOAD_REST) client_quote_deduct(a, put, client_quote_object(a, t.declared), q);
    return rc;
}
