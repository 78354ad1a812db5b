#include "client/names.h"

#include "client/files.h"
#include "client/get.h"
#include "apps/dsdn/language.h"
#include "client/rent.h"

#include "log/hash.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "sinks/files/seen.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_LEN = 4096, LOOK_MS = 10000 /* when so long nothing moved, who is to blame is looked for, again and again */ };

/* What goes to standard output once the file is stored. */
enum upload_says { SAYS_OBJECT, SAYS_HASHES, SAYS_NOTHING };

struct sending {
    struct agent agent;
    struct dsdn_upload *upload;
    int fd;
    uint8_t copies;
    const char *name;
    const uint8_t *readers;
    uint8_t noted[32]; /* the object that stands in the list as on its way; zeros: none ... */
    bool printed;      /* ... with its print */
    uint8_t compared[32]; /* the last object that was compared with the other versions of the name */
    bool known;           /* the same upload was stored before, and is the current version */
    struct quote quote;
    bool alike;               /* a file of this name and size is stored: it may be this one */
    uint8_t current[32];      /* a private version that differs at most in its content ... */
    uint8_t current_hash[32]; /* ... and the hash of that; zeros: none */
    bool paid;
    enum upload_says says;
    uint8_t refuses[8]; /* a node that is waited for and takes no connections: how its id begins */
};

static void status_of(const struct sending *s, struct dsdn_upload_status *status)
{
    dsdn_upload_status(s->upload, status);
    status->silent |= status->awaits && memcmp(status->node, s->refuses, sizeof s->refuses) == 0;
}

/* Nobody has sent anything to the node that is waited for: is it there at all? */
static void look_for_node(struct sending *s)
{
    struct dsdn_upload_status status;
    const struct dsdn_state *state = follower_state(&s->agent.follower);
    const struct dsdn_table *t = &state->tables[dsdn_TABLE_node];
    dsdn_upload_status(s->upload, &status);
    memset(s->refuses, 0, sizeof s->refuses);
    for (uint32_t row = 0; status.awaits && !status.silent && row < t->row_end; row++) {
        if (!dsdn_table_live(t, row) || memcmp(dsdn_node_at(state, row)->id, status.node, sizeof status.node) != 0) continue;
        if (agent_refuses(&s->agent, dsdn_node_at(state, row)->id)) memcpy(s->refuses, status.node, sizeof s->refuses);
    }
}

/* ---- the file ---- */

static int file_size(void *self, uint64_t *size, struct dsdn_error *error)
{
    const struct sending *s = self;
    struct stat st;
    if (fstat(s->fd, &st) != 0) return dsdn_fail_errno(error, errno, "the file's length");
    *size = (uint64_t)st.st_size;
    return DSDN_OK;
}

static int file_read(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *error)
{
    const struct sending *s = self;
    return dsdn_io_read_at(&dsdn_io_system, s->fd, bytes, len, offset, "the file", error);
}

/* ---- the log ---- */

static int look(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                struct dsdn_upload_seen *seen, struct dsdn_error *error)
{
    const struct sending *sending = self;
    const struct dsdn_state *s = follower_state(&sending->agent.follower);
    (void)error;
    dsdn_seen_upload(s, dsdn_head(s)->time_ms, sending->agent.key.public_key, object, sending->copies, chunk,
                     seen);
    return DSDN_OK;
}

static int next_nonce(void *self, uint64_t *nonce, struct dsdn_error *error)
{
    (void)error;
    *nonce = agent_nonce(&((struct sending *)self)->agent);
    return DSDN_OK;
}

static int submit(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *error)
{
    return agent_submit(&((struct sending *)self)->agent, bundle, len, error);
}

/* ---- nodes ---- */

static int send_chunk(void *self, const struct dsdn_upload_parcel *p, struct dsdn_error *error)
{
    struct sending *s = self;
    struct dsdn_upload_status status;
    dsdn_upload_status(s->upload, &status);
    const struct dsdn_state *state = follower_state(&s->agent.follower);
    uint32_t row = dsdn_query_object(state, s->agent.key.public_key, status.object);
    struct dsdn_push push = {.chunk = p->key,
                             .node = p->node,
                             .offer = {.object = status.object,
                                       .content = p->chunk.content,
                                       .life = row == DSDN_NO_ROW ? 0 : dsdn_object_at(state, row)->life,
                                       .index = p->chunk.index,
                                       .size = p->chunk.size,
                                       .hashes = p->hashes},
                             .bytes = p->bytes,
                             .others = p->others,
                             .user = (void *)(uintptr_t)p->chunk.index};
    dsdn_transfer_id id;
    return dsdn_client_push(s->agent.client, &push, clock_ticks(), &id, error);
}

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct sending *s = self;
    if (out->what == DSDN_CLIENT_DONE) dsdn_upload_sent(s->upload, (uint32_t)(uintptr_t)out->user, out->code);
}

/* ---- telling ---- */

/* A line that changes, or, where nobody sees that, one for each phase, for the copies once the log has all chunks, and for nodes that
 * do not answer.  The wait for a missing node can be long, so its line is repeated when the number of copies changes. */
static void show(const struct sending *s, bool end)
{
    static int told = -1;
    struct dsdn_upload_status status;
    char text[256];
    status_of(s, &status);
    dsdn_upload_say(&status, spoken, text, sizeof text);
    bool copies = status.phase == DSDN_UPLOAD_WAITING && status.declared == status.chunks;
    int what = status.away ? -2 : status.full ? -3 : 4 * (int)status.phase + 2 * copies + status.silent;
    if (what >= 0 && copies && status.planned < status.rf) what += 256 * (1 + (int)status.live);
    if (s->agent.options->quiet) return;
    if (isatty(STDERR_FILENO))
        fprintf(stderr, "\r\033[K%s%s", text, end ? "\n" : "");
    else if (told != what)
        fprintf(stderr, "%s\n", text);
    told = what;
}

/* ---- the list of files ---- */

/* hash: of the file's bytes. */
static void print_of(const struct options *o, const uint8_t owner[32], const uint8_t hash[32], const uint8_t *readers,
                     const char *name, uint8_t out[32])
{
    struct dsdn_sha256 print;
    uint8_t how[2] = {o->open, (uint8_t)o->copies};
    dsdn_sha256_init(&print);
    dsdn_sha256_update(&print, hash, 32);
    dsdn_sha256_update(&print, owner, 32);
    dsdn_sha256_update(&print, how, sizeof how);
    dsdn_sha256_update(&print, readers, 32 * (size_t)o->readers.cnt);
    dsdn_sha256_update(&print, name, strlen(name));
    dsdn_sha256_final(&print, out);
}

static void describe(const struct sending *s, const struct dsdn_upload_status *status, struct file_entry *e)
{
    *e = (struct file_entry){
        .size = status->size, .stored = status->phase == DSDN_UPLOAD_STORED, .has_print = true, .name = s->name};
    memcpy(e->object, status->object, 32);
    if (status->phase != DSDN_UPLOAD_READING)
        print_of(s->agent.options, s->agent.key.public_key, status->hash, s->readers, s->name, e->print);
}

/* What the cache has of earlier uploads from here. */
struct earlier {
    const struct agent *agent;
    struct file_entry wanted; /* by its print, or else by name and size; of any object unless one is set */
    bool found;
};

static bool is_earlier(void *self, const struct file_entry *e)
{
    struct earlier *t = self;
    const struct agent *a = t->agent;
    const struct dsdn_state *s = follower_state(&a->follower);
    if (!dsdn_zero32(t->wanted.object) && !dsdn_equal32(e->object, t->wanted.object)) return true;
    if (t->wanted.has_print ? !e->has_print || !dsdn_equal32(e->print, t->wanted.print)
                            : e->size != t->wanted.size || strcmp(e->name, t->wanted.name) != 0)
        return true;
    t->found = dsdn_object_replicated(s, dsdn_query_object(s, a->key.public_key, e->object));
    return !t->found;
}

/* ---- versions ---- */

/* A manifest shows how many readers there are, but not who they are: only the cache knows that. */
static bool same_readers(const struct sending *s, const uint8_t object[32], const struct manifest *m)
{
    const struct options *o = s->agent.options;
    struct earlier t = {.agent = &s->agent, .wanted.has_print = true};
    if (m->reader_cnt != 1 + o->readers.cnt) return false;
    memcpy(t.wanted.object, object, 32);
    print_of(o, s->agent.key.public_key, m->file.hash, s->readers, m->file.name, t.wanted.print);
    return !o->readers.cnt || (!files_each(o, is_earlier, &t, NULL) && t.found);
}

/* A private file gets a random object, so it is compared with the current version of its name.  If that cannot be determined or
 * read, the file is stored as a new version, which is never wrong. */
static int find_current(struct sending *s, uint64_t size, struct dsdn_error *error)
{
    struct agent *a = &s->agent;
    struct dsdn_version *v = NULL;
    struct manifest m;
    struct names n;
    bool newest = false;
    int rc = names_open(&n, a, a->key.public_key, error);
    if (!rc) rc = names_current(&n, s->name, &v, error);
    if (!rc && v && v->size == size) rc = names_is_newest(&n, s->name, v->object, &newest, error);
    if (!rc && newest) rc = get_manifest(a, a->key.public_key, v->object, &m, error);
    if (!rc && newest) {
        const struct dsdn_state *state = follower_state(&a->follower);
        uint32_t row = dsdn_query_object(state, a->key.public_key, v->object);
        s->alike = dsdn_object_replicated(state, row) && dsdn_object_at(state, row)->rf == s->copies &&
                   strcmp(m.file.type, a->options->type ? a->options->type : "") == 0 && same_readers(s, v->object, &m);
    }
    if (s->alike) {
        memcpy(s->current, v->object, 32);
        memcpy(s->current_hash, m.file.hash, 32);
    }
    names_close(&n);
    if (rc == DSDN_E_INTERRUPTED) return rc;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return DSDN_OK;
}

/* A public file's object follows from its content, so it is enough to ask whether reading it first could save a payment. */
static int find_alike(struct sending *s, uint64_t size, struct dsdn_error *error)
{
    struct earlier t = {.agent = &s->agent, .wanted = {.size = size, .name = s->name}};
    if (!s->agent.options->open) return find_current(s, size, error);
    int rc = files_each(s->agent.options, is_earlier, &t, error);
    s->alike = t.found;
    return rc;
}

/* The log already has this upload's object, and a later version of the name.  A workload refers to its files by object, and does
 * not care. */
static int is_superseded(struct sending *s, const uint8_t object[32], bool *superseded, struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->agent.follower);
    uint32_t row = dsdn_query_object(state, s->agent.key.public_key, object);
    struct names n;
    bool newest = true;
    *superseded = false;
    if (s->says == SAYS_NOTHING || row == DSDN_NO_ROW || dsdn_object_gone(state, dsdn_object_at(state, row))) return DSDN_OK;
    int rc = names_open(&n, &s->agent, s->agent.key.public_key, error);
    if (!rc) rc = names_is_newest(&n, s->name, object, &newest, error);
    names_close(&n);
    *superseded = !rc && !newest;
    return rc;
}

/* Versions are ordered by their declaration, so a superseded object has to be declared again to become current.  A public one keeps
 * its name, and with it its URL, which requires deleting it first. */
static int declare_again(struct sending *s, const uint8_t object[32], bool resumed, struct dsdn_error *error)
{
    static const uint8_t none[32];
    bool is_public = s->agent.options->open;
    int rc = DSDN_OK;
    if (!s->agent.options->quiet)
        fprintf(stderr, "%s\n", spoken("a newer version has this name; storing this content again to make it the current version"));
    if (is_public) {
        s->paid = true;
        quote_money(&s->agent, none, &s->quote);
        rc = rent_ahead(&s->agent, &s->quote, error);
    }
    if (!rc && is_public)
        rc = agent_do(&s->agent, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = object}, error);
    if (!rc && resumed) dsdn_upload_restart(s->upload);
    return rc;
}

/* Runs once for each object of the upload, before anything of it is sent. */
static int compare_versions(struct sending *s, const struct dsdn_upload_status *status, struct dsdn_error *error)
{
    const struct options *o = s->agent.options;
    bool superseded, read = status->phase != DSDN_UPLOAD_READING;
    if (dsdn_zero32(status->object) || dsdn_equal32(status->object, s->compared) || (o->open && !read)) return DSDN_OK;
    memcpy(s->compared, status->object, 32);
    int rc = is_superseded(s, status->object, &superseded, error);
    if (rc || superseded) return rc ? rc : declare_again(s, status->object, status->resumed, error);
    const struct dsdn_state *state = follower_state(&s->agent.follower);
    uint32_t row = dsdn_query_object(state, s->agent.key.public_key, status->object);
    s->known = o->open ? dsdn_object_replicated(state, row) && dsdn_object_at(state, row)->rf == s->copies
                       : read && row == DSDN_NO_ROW && !status->resumed && dsdn_equal32(status->hash, s->current_hash);
    return DSDN_OK;
}

/* ---- paying and remembering ---- */

/* Before any byte leaves: at once, or when the file was read and turned out to be another one. */
static int pay_ahead(struct sending *s, struct dsdn_error *error)
{
    struct dsdn_upload_status status;
    dsdn_upload_status(s->upload, &status);
    if (s->paid || (s->known && !s->agent.options->days) || (s->alike && status.phase == DSDN_UPLOAD_READING)) return DSDN_OK;
    s->paid = true;
    quote_money(&s->agent, s->known ? s->noted : status.object, &s->quote);
    return rent_ahead(&s->agent, &s->quote, error);
}

/* Once the object has a name it can be found by that of the file.  What a file that changed began anew with takes the place of what
 * it was before. */
static int note(struct sending *s, const struct dsdn_upload_status *status, struct dsdn_error *error)
{
    struct file_entry e;
    bool read = status->phase != DSDN_UPLOAD_READING;
    if (dsdn_zero32(status->object) || (dsdn_equal32(status->object, s->noted) && s->printed == read)) return DSDN_OK;
    describe(s, status, &e);
    int rc = dsdn_zero32(s->noted) || dsdn_equal32(s->noted, e.object) ? DSDN_OK : files_put(s->agent.options, s->noted, NULL, error);
    memcpy(s->noted, s->known && !s->agent.options->open ? s->current : e.object, 32);
    s->printed = read;
    return rc || s->known ? rc : files_put(s->agent.options, s->noted, &e, error);
}

/* As the log has them: nodes name their files so. */
static int print_hashes(const struct sending *s, struct dsdn_error *error)
{
    const struct dsdn_state *state = follower_state(&s->agent.follower);
    uint32_t row = dsdn_query_object(state, s->agent.key.public_key, s->noted);
    for (uint32_t i = 0; row != DSDN_NO_ROW && i < dsdn_object_at(state, row)->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(state, row, i);
        char hex[65];
        if (chunk == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_INCOMPLETE, "chunk %u went away meanwhile", i);
        dsdn_hex_encode(dsdn_chunk_content(dsdn_chunk_at(state, chunk)), 32, hex);
        puts(hex);
    }
    return DSDN_OK;
}

static int remember(const struct sending *s, const char *journal, struct dsdn_error *error)
{
    struct dsdn_upload_status status;
    struct file_entry e;
    char hex[65];
    dsdn_upload_status(s->upload, &status);
    describe(s, &status, &e);
    dsdn_hex_encode(s->noted, 32, hex);
    if (s->says == SAYS_OBJECT) printf("%s %s\n", hex, s->name);
    if (!s->known) return files_put(s->agent.options, s->noted, &e, error);
    (void)unlink(journal); /* of an upload that need not be */
    if (!s->agent.options->quiet) fprintf(stderr, "%s\n", spoken("it was stored before, and is still there"));
    e.stored = true;
    return s->agent.options->open ? files_put(s->agent.options, s->noted, &e, error) : DSDN_OK;
}

static int read_readers(const struct cli_list *list, uint8_t *keys, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < list->cnt && !rc; i++)
        rc = dsdn_typed_hex("--reader, a public key,", list->items[i], strlen(list->items[i]),
                            keys + 32 * (size_t)i, 32, error);
    return rc;
}

/* One journal a file: its name is the hash of the path.  `how`, if it is not NULL: of the path, and of how it is uploaded. */
static bool journal_path(const struct options *o, const char *file, const struct sending *how, char path[PATH_LEN])
{
    char whole[PATH_LEN], name[80] = "upload-";
    uint8_t hash[32];
    struct dsdn_sha256 all;
    if (!realpath(file, whole)) return false;
    dsdn_sha256_init(&all);
    dsdn_sha256_update(&all, whole, strlen(whole));
    if (how) {
        uint8_t options[2] = {o->open, how->copies};
        dsdn_sha256_update(&all, how->agent.follower.genesis.hash, 32);
        dsdn_sha256_update(&all, how->agent.key.public_key, 32);
        dsdn_sha256_update(&all, options, sizeof options);
        dsdn_sha256_update(&all, how->readers, 32 * (size_t)o->readers.cnt);
        dsdn_sha256_update(&all, how->name, strlen(how->name));
        if (o->type) dsdn_sha256_update(&all, "/", 1);
        if (o->type) dsdn_sha256_update(&all, o->type, strlen(o->type));
    }
    dsdn_sha256_final(&all, hash);
    dsdn_hex_encode(hash, 16, name + 7);
    return options_home(o, name, path, PATH_LEN);
}

/* Each combination of file and options has a journal of its own.  Earlier releases also kept one by path alone.  That one records
 * the number of readers but not who they are, so it is resumed only without --reader. */
static int open_upload(struct sending *s, const char *file, struct dsdn_upload_options *upload, const struct dsdn_upload_world *world,
                       char own[PATH_LEN], struct dsdn_error *error)
{
    if (!journal_path(s->agent.options, file, s, own)) return dsdn_fail(error, DSDN_E_USAGE, "the path is too long");
    if (access(own, F_OK) != 0 && !upload->reader_cnt && access(upload->journal, F_OK) == 0) {
        int rc = dsdn_upload_open(upload, world, &s->upload, error);
        if (rc != DSDN_E_USAGE) return rc;
    }
    upload->journal = own;
    return dsdn_upload_open(upload, world, &s->upload, error);
}

static bool moved_on(const struct dsdn_upload_status *a, const struct dsdn_upload_status *b)
{
    return a->phase != b->phase || a->read != b->read || a->sent != b->sent || a->declared != b->declared ||
           a->stored != b->stored || a->live != b->live || a->changed != b->changed || a->away != b->away || a->full != b->full;
}

/* A workload needs one copy of its files: it does not wait for a node that is away.  The journal stays. */
static bool serves(const struct sending *s)
{
    struct dsdn_upload_status status;
    status_of(s, &status);
    return s->says == SAYS_NOTHING && status.phase == DSDN_UPLOAD_WAITING && status.declared == status.chunks && status.live &&
           status.silent;
}

static int run(struct sending *s, struct dsdn_error *error)
{
    enum dsdn_upload_next next = DSDN_UPLOAD_WORK;
    struct dsdn_upload_status was = {.size = 0}, now;
    uint64_t moved = clock_ticks(), looked = moved, patience = s->agent.options->patience * 1000;
    dsdn_upload_status(s->upload, &now);
    int rc = compare_versions(s, &now, error);
    while (!rc && next != DSDN_UPLOAD_DONE && !s->known && !serves(s)) {
        rc = agent_turn(&s->agent, next == DSDN_UPLOAD_WAIT ? 1000 : 0, error);
        if (s->agent.refused.code) dsdn_upload_refused(s->upload, &s->agent.refused);
        if (!rc) rc = dsdn_upload_step(s->upload, clock_ticks(), &next, error);
        dsdn_upload_status(s->upload, &now);
        if (!rc) rc = compare_versions(s, &now, error);
        if (!rc) rc = note(s, &now, error);
        if (!rc) rc = pay_ahead(s, error);
        if (moved_on(&was, &now)) {
            was = now;
            moved = looked = clock_ticks();
            show(s, next == DSDN_UPLOAD_DONE);
        } else if (!rc && clock_ticks() - looked > LOOK_MS) {
            look_for_node(s);
            looked = clock_ticks();
            show(s, false);
        } else if (!rc && clock_ticks() - moved > patience) {
            char text[256];
            status_of(s, &now);
            dsdn_upload_say(&now, spoken, text, sizeof text);
            rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "%s; the same command goes on", text);
        }
    }
    return rc;
}

/* object: 32 bytes for what it is called; may be NULL. */
static int upload_file(const struct options *o, const char *path, enum upload_says says, uint8_t *object,
                       struct dsdn_error *error)
{
    const char *slash = strrchr(path, '/'),
               *name = o->name ? o->name
                       : slash ? slash + 1
                               : path;
    static struct sending s;
    char journal[PATH_LEN], own[PATH_LEN];
    uint8_t readers[32 * CLI_LIST_MAX];
    s = (struct sending){.fd = open(path, O_RDONLY | O_CLOEXEC), .copies = (uint8_t)o->copies, .says = says};
    if (s.fd < 0) return dsdn_fail_errno(error, errno, "opening %s", path);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct stat st;
    int rc = fstat(s.fd, &st) != 0 ? dsdn_fail_errno(error, errno, "reading %s", path) : DSDN_OK;
    if (!rc && !S_ISREG(st.st_mode)) /* a pipe has no length, and can be read only once */
        rc = dsdn_fail(error, DSDN_E_USAGE, "%s is %s", path,
                       S_ISDIR(st.st_mode) ? "a folder: pack it into one file first, with tar or zip"
                                           : "no file: write what comes from it to one first");
    if (rc) {
        close(s.fd);
        return rc;
    }
    rc = dsdn_file_name_check(name, strlen(name), &why);
    if (rc) rc = dsdn_fail(error, DSDN_E_USAGE, "%s: %s", why.message, o->name ? "choose another --name" : "--name gives it another one");
    if (!rc) rc = read_readers(&o->readers, readers, error);
    if (!rc && !journal_path(o, path, NULL, journal)) rc = dsdn_fail(error, DSDN_E_USAGE, "the path is too long");
    if (!rc) rc = agent_open(&s.agent, o, AGENT_WRITES, error);
    s.name = name;
    s.readers = readers;
    if (!rc) rc = find_alike(&s, (uint64_t)st.st_size, error);
    s.agent.out = on_out;
    s.agent.self = &s;
    struct dsdn_upload_world world = {.self = &s,
                                      .size = file_size,
                                      .read = file_read,
                                      .look = look,
                                      .nonce = next_nonce,
                                      .submit = submit,
                                      .send = send_chunk};
    struct dsdn_upload_options upload = {.io = &dsdn_io_system,
                                         .journal = journal,
                                         .genesis = s.agent.follower.genesis.hash,
                                         .key = &s.agent.key,
                                         .name = name,
                                         .type = o->type,
                                         .enc = o->open ? DSDN_FILE_PLAIN : DSDN_FILE_XCHACHA,
                                         .rf = s.copies,
                                         .readers = readers,
                                         .read_first = s.alike,
                                         .reader_cnt = o->readers.cnt};
    if (!rc) rc = quote_file(&s.agent, path, &s.quote, error);
    if (!rc) rc = open_upload(&s, path, &upload, &world, own, error);
    if (!rc) rc = pay_ahead(&s, error);
    if (!rc) rc = run(&s, error);
    if (!rc && serves(&s)) show(&s, true);
    if (!rc) rc = remember(&s, upload.journal, error);
    if (!rc && says == SAYS_HASHES) rc = print_hashes(&s, error);
    if (!rc && says != SAYS_NOTHING) rent_tell_deletion_date(&s.agent);
    if (!rc && object) memcpy(object, s.noted, 32);
    struct dsdn_client *client = s.agent.client; /* transfers end before the memory that they read */
    s.agent.client = NULL;
    dsdn_client_free(client);
    dsdn_upload_free(s.upload);
    agent_close(&s.agent);
    close(s.fd);
    return rc;
}

int command_upload(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return upload_file(options, arguments->items[0], SAYS_OBJECT, NULL, error);
}

int command_put(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return upload_file(options, arguments->items[0], SAYS_HASHES, NULL, error);
}

static struct options for_all(const struct options *options)
{
    struct options o = *options;
    o.open = true;
    o.name = o.type = NULL;
    o.readers.cnt = 0;
    return o;
}

int upload_for_all(const struct options *options, const char *path, uint8_t object[32], struct dsdn_error *error)
{
    struct options o = for_all(options);
    return upload_file(&o, path, SAYS_NOTHING, object, error);
}

int quote_for_all(const struct agent *a, const char *path, struct dsdn_view bytes, struct quote *q, struct dsdn_error *error)
{
    static const uint8_t nobody[32];
    const char *slash = strrchr(path, '/');
    struct options o = for_all(a->options);
    struct earlier t = {.agent = a, .wanted.has_print = true};
    uint8_t hash[32];
    dsdn_sha256(bytes.bytes, bytes.len, hash);
    print_of(&o, a->key.public_key, hash, nobody, slash ? slash + 1 : path, t.wanted.print);
    *q = (struct quote){0};
    int rc = files_each(&o, is_earlier, &t, error);
    return rc || t.found ? rc : quote_cut(&o, path, a->key.public_key, q, error);
}
