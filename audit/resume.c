/* resume.c: saved progress, for --resume and reaudit.h: a checkpoint of the state, and a JSON file with what was
 * counted. */
#include "audit/run.h"

#include "audit/audited_json.h"
#include "log/hash.h"
#include "statemachine/checkpoint.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROGRESS_MAX  ((size_t)256 << 20)
#define RESUME_PATH   4096u
#define RESUME_FORMAT 2
#define SEAL_LEN      (sizeof ",\"sha256\":\"\"}\n" - 1 + 64) /* the end of the file, with a hash of the rest */

static bool folder(const struct run *run, char *out)
{
    if (!run->options->state && run->input.temporary) return false; /* it is removed when the run ends */
    int len = run->options->state            ? snprintf(out, RESUME_PATH, "%s", run->options->state)
              : run->input.kind == INPUT_LOG ? snprintf(out, RESUME_PATH, "%.4000s/progress", run->input.dir)
                                             : 0;
    return len > 0 && (unsigned)len < RESUME_PATH - 64;
}

static void file_names(const char *dir, char *json, char *state)
{
    snprintf(json, RESUME_PATH, "%.4000s/progress.json", dir);
    snprintf(state, RESUME_PATH, "%.4000s/progress.checkpoint", dir);
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void write_before(struct dsdn_text *t, const struct run *run)
{
    dsdn_text_key(t, "before");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < run->before.cnt; i++) {
        const struct tally *b = &run->before.list[i];
        dsdn_text_decimal(t, (uint64_t)b->outcome << 16 | b->code, false);
        dsdn_text_decimal(t, b->count, false);
    }
    dsdn_text_close(t, ']');
}

static int write_progress(const struct run *run, const struct rules *rules, const char *path, const uint8_t root[32],
                          struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, PROGRESS_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "format", RESUME_FORMAT);
    dsdn_text_key(t, "genesis");
    dsdn_text_hex(t, rules->genesis->hash, 32);
    dsdn_text_key(t, "root");
    dsdn_text_hex(t, root, 32);
    const struct catalogue_module *module = catalogue_module(rules->catalogue);
    if (module) dsdn_text_member_hex(t, "module", module->hash, 32);
    dsdn_text_member_decimal(t, "checks", run->checks);
    dsdn_text_member_decimal(t, "begin", run->session.begin);
    dsdn_text_member_hex(t, "begin_root", run->session.root, 32);
    dsdn_text_member_decimal(t, "begin_unverified", run->session.unverified);
    dsdn_text_member_decimal(t, "root_every", run->options->root_every);
    dsdn_text_member_decimal(t, "milliseconds", clock_ticks() - run->begun + run->seconds_before_ms);
    audited_write(t, &run->done);
    write_before(t, run);
    dsdn_text_member_string(t, "release", DSDN_VERSION);
    uint8_t seal[32];
    dsdn_sha256(t->bytes, t->len, seal);
    dsdn_text_member_hex(t, "sha256", seal, 32);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    int rc = dsdn_text_status(t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, t->bytes, t->len, error);
    dsdn_text_free(t);
    return rc;
}

int snapshot_write(const struct run *run, const struct rules *rules, struct dsdn_engine *engine, const char *stem, struct dsdn_error *error)
{
    char path[RESUME_PATH + 64];
    struct dsdn_checkpoint_info info;
    struct dsdn_view genesis = {rules->genesis->bytes, rules->genesis->len};
    /* Root and counters in the file say which checkpoint they belong to, so a crash between the two is
     * noticed. */
    snprintf(path, sizeof path, "%s.checkpoint", stem);
    int rc = dsdn_checkpoint_write(engine, genesis, run->conditions.jobs, &dsdn_io_system, path, &info, error);
    snprintf(path, sizeof path, "%s.json", stem);
    return rc ? rc : write_progress(run, rules, path, info.roots.state, error);
}

int resume_save(struct run *run, struct dsdn_error *error)
{
    char dir[RESUME_PATH], stem[RESUME_PATH];
    if (!run->started || !audited_batches(&run->done) || run->options->repeat > 1 || !folder(run, dir)) return DSDN_OK;
    if (mkdir(dir, 0777) != 0 && errno != EEXIST) {
        int rc = dsdn_fail_errno(error, errno, "cannot create the directory for saved progress");
        return dsdn_error_at(error, dir, DSDN_NO_OFFSET), rc;
    }
    snprintf(stem, sizeof stem, "%.4000s/progress", dir);
    int rc = snapshot_write(run, &(struct rules){&run->input.genesis, run->input.catalogue}, run->session.engine, stem, error);
    run->saved = !rc;
    if (!rc) options_resume(run->options, run->resume, sizeof run->resume);
    return rc;
}

/* ---- loading --------------------------------------------------------------------------------- */

static bool get(json_t *object, const char *key, uint64_t *out)
{
    return dsdn_json_decimal(json_object_get(object, key), false, out);
}

static bool get_hash(json_t *object, const char *key, uint8_t out[32])
{
    return dsdn_json_hex(json_object_get(object, key), out, 32);
}

/* A list of groups of `width` items: false when it is none. */
static bool get_list(json_t *object, const char *key, size_t width, json_t **list, size_t *items)
{
    *list = json_object_get(object, key);
    *items = json_array_size(*list);
    return json_is_array(*list) && *items % width == 0;
}

static bool read_before(struct run *run, json_t *object)
{
    json_t *list;
    size_t items;
    if (!get_list(object, "before", 2, &list, &items) || items / 2 > TALLY_MAX) return false;
    run->before.cnt = 0;
    for (size_t i = 0; i < items; i += 2) {
        uint64_t kind, count;
        if (!dsdn_json_decimal(json_array_get(list, i), false, &kind) || kind >> 24 ||
            !dsdn_json_decimal(json_array_get(list, i + 1), false, &count))
            return false;
        run->before.list[run->before.cnt++] = (struct tally){(uint8_t)(kind >> 16), (uint16_t)kind, count};
    }
    return true;
}

/* Format 1 has flat lists, and counts the gap before a checkpoint among those of the batches. */
static bool read_format_1(struct audited *a, json_t *object)
{
    json_t *list;
    size_t items;
    uint64_t batches, from, to;
    uint8_t root[32];
    bool good = get(object, "first", &a->first) && get(object, "batches", &batches) && get(object, "events", &a->events) &&
                get(object, "bytes", &a->bytes) && get(object, "signatures", &a->signatures) &&
                get(object, "attestations", &a->attestations) && get_hash(object, "event_id_sum", a->event_id_sum) &&
                !__builtin_add_overflow(a->first, batches, &a->next) && get_list(object, "roots", 2, &list, &items);
    a->sound_next = a->begin;
    for (size_t i = 0; good && i < items; i += 2)
        good = dsdn_json_decimal(json_array_get(list, i), false, &to) && dsdn_json_hex(json_array_get(list, i + 1), root, 32) &&
               to < a->next && (!i || to > a->rooted[a->rooted_cnt - 1].sequence) && !audited_add_root(a, to, root, NULL);
    good = good && get_list(object, "unverified", 3, &list, &items);
    for (size_t i = 0; good && i < items; i += 3) {
        const char *why = json_string_value(json_array_get(list, i + 2));
        good = dsdn_json_decimal(json_array_get(list, i), false, &from) && dsdn_json_decimal(json_array_get(list, i + 1), false, &to) && why;
        if (good && to >= a->begin) gaps_add(&a->gaps, from, to, "%s", why);
    }
    return good;
}

/* Where the interrupted run began. */
struct origin {
    uint64_t begin, unverified;
    uint8_t root[32]; /* of its checkpoint; zero without one */
    bool intact, same_release; /* of the file */
};

/* Progress that an older version saved has only `begin`. */
static bool read_origin(json_t *object, struct origin *origin)
{
    if (!get(object, "begin", &origin->begin)) return false;
    origin->unverified = origin->begin != 0;
    if (!json_object_get(object, "begin_root")) return true;
    return get_hash(object, "begin_root", origin->root) && get(object, "begin_unverified", &origin->unverified);
}

static bool has_same_module(const struct rules *rules, json_t *object)
{
    const struct catalogue_module *module = catalogue_module(rules->catalogue);
    uint8_t saved[32];
    return !module || (get_hash(object, "module", saved) && dsdn_equal32(saved, module->hash));
}

static int read_progress(struct run *run, const struct rules *rules, const char *path, json_t *object, uint8_t root[32], struct origin *origin,
                         struct dsdn_error *error)
{
    uint64_t format = 0, checks, every;
    uint8_t genesis[32];
    bool good = get(object, "format", &format) && format >= 1 && format <= RESUME_FORMAT &&
                get_hash(object, "genesis", genesis) && get_hash(object, "root", root) &&
                get(object, "checks", &checks) && read_origin(object, origin) &&
                get(object, "root_every", &every) && get(object, "milliseconds", &run->seconds_before_ms) &&
                read_before(run, object);
    run->done.begin = origin->begin;
    memcpy(run->done.begin_root, origin->root, 32);
    good = good && (format == 1 ? read_format_1(&run->done, object) : audited_read(&run->done, object));
    if (format == RESUME_FORMAT) good = good && json_is_string(json_object_get(object, "release")) && json_is_string(json_object_get(object, "sha256"));
    if (!good)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, path, DSDN_NO_OFFSET,
                            "the saved progress is incomplete or damaged");
    if (!dsdn_equal32(genesis, rules->genesis->hash))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, path, DSDN_NO_OFFSET,
                            "the progress belongs to another network");
    if (!has_same_module(rules, object))
        return dsdn_fail_at(
            error, DSDN_E_CATALOGUE, path, DSDN_NO_OFFSET,
            "the interrupted run used another module; pass that one, or start again without --resume");
    if (checks != run->checks || every != run->options->root_every)
        return dsdn_fail_at(
            error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
            "the interrupted run used different options (--verify, --hashes or --root-every); use the same ones");
    return DSDN_OK;
}

static bool is_intact(const uint8_t *text, size_t len, json_t *object)
{
    uint8_t seal[32], hash[32];
    if (len < SEAL_LEN || !get_hash(object, "sha256", seal)) return false;
    dsdn_sha256(text, len - SEAL_LEN, hash);
    return dsdn_equal32(seal, hash);
}

static int load_progress(struct run *run, const struct rules *rules, const char *path, uint8_t root[32], struct origin *origin,
                         struct dsdn_error *error)
{
    uint8_t *text = NULL;
    size_t len = 0;
    struct dsdn_json_document progress = {NULL, NULL};
    int rc = dsdn_io_read_file(&dsdn_io_system, path, PROGRESS_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_json_load(&progress, text, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) rc = read_progress(run, rules, path, progress.root, root, origin, error);
    const char *release = json_string_value(json_object_get(progress.root, "release"));
    origin->same_release = release && strcmp(release, DSDN_VERSION) == 0;
    origin->intact = !rc && is_intact(text, len, progress.root);
    dsdn_json_unload(&progress);
    free(text);
    return rc;
}

bool snapshot_read(struct run *run, const struct rules *rules, const char *stem, uint8_t root[32])
{
    char path[RESUME_PATH + 64];
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct origin origin = {0};
    snprintf(path, sizeof path, "%s.json", stem);
    int rc = load_progress(run, rules, path, root, &origin, &ignored);
    run->seconds_before_ms = 0;
    return !rc && origin.intact && origin.same_release;
}

/* The source may have been replaced or rolled back since, and --to may be another one. */
static int check_same_batches(struct run *run, const char *path, struct dsdn_error *error)
{
    struct input *in = &run->input;
    const uint64_t next = run->done.next;
    uint8_t hash[32];
    if (next > run->end)
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET, "the interrupted run had passed --to; start again without --resume");
    if (in->source->count == UINT64_MAX || next <= in->source->first) return DSDN_OK;
    bool has_it = next <= in->source->first + in->source->count;
    int rc = has_it ? input_batch_hash(in, next - 1, hash, error) : DSDN_OK; /* the source then stands at `next` again */
    if (rc || (has_it && dsdn_equal32(hash, dsdn_head(dsdn_engine_state(run->session.engine))->batch_hash))) return rc;
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, path, DSDN_NO_OFFSET,
                        "the source lacks batch %llu of the interrupted run; start again without --resume", (unsigned long long)next - 1);
}

bool resume_due(const struct run *run)
{
    char dir[RESUME_PATH], json[RESUME_PATH], state[RESUME_PATH];
    if (!run->input.continued || !folder(run, dir)) return true;
    file_names(dir, json, state);
    return access(json, F_OK) == 0;
}

int resume_load(struct run *run, struct dsdn_error *error)
{
    char dir[RESUME_PATH], json[RESUME_PATH], state[RESUME_PATH];
    uint8_t root[32];
    struct origin origin = {0};
    if (!folder(run, dir))
        return dsdn_fail(error, DSDN_E_USAGE, "--resume requires the --state DIR of the interrupted run");
    file_names(dir, json, state);
    int rc = load_progress(run, &(struct rules){&run->input.genesis, run->input.catalogue}, json, root, &origin, error);
    if (rc) return rc;
    struct place from = {PLACE_CHECKPOINT, 0, state};
    rc = session_begin(&run->session, &run->input, &run->conditions, &from, 0, error);
    if (rc) return rc;
    run->in_span = true;
    if (!dsdn_equal32(root, run->session.root) || run->done.next != session_next(&run->session))
        return dsdn_fail_at(error, DSDN_E_ROOT, json, DSDN_NO_OFFSET,
                            "the saved progress belongs to another checkpoint");
    if ((rc = check_same_batches(run, json, error))) return audited_free(&run->done), rc;
    /* From here on, the session describes the whole run, not its second half. */
    run->session.begin = origin.begin;
    run->session.unverified = origin.unverified != 0;
    memcpy(run->session.root, origin.root, 32);
    if (dsdn_zero32(origin.root)) run->session.checkpoint[0] = 0;
    return DSDN_OK;
}

void resume_forget(const struct run *run)
{
    char dir[RESUME_PATH], json[RESUME_PATH], state[RESUME_PATH];
    if (!folder(run, dir)) return;
    file_names(dir, json, state);
    unlink(json);
    unlink(state);
    rmdir(dir); /* when nothing else is in it */
}
