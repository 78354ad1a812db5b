/* Stored proofs as a source of heights: damage, mirrors, going back, resuming, and the streams of archives and data directories. */
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/proof_source.h"

#include "adapters/celestia/verify/keep.h"
#include "log/archive.h"
#include "adapters/days/proof_files.h"
#include "tests/support/spoil_votes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { START = 3, LAST = 600, FILE_HEIGHTS = 200, STEP_EVERY = 40, LONG = 9000, SEEDS = 70 };

static struct proof_chain *chain, *forger, *long_chain;
static struct audit_options options = {.genesis = "given", .quiet = true};
static char dir[INPUT_DIR_MAX];

/* ---- a stream in memory, with up to two copies ---- */

struct entry {
    uint64_t height;
    struct dsdn_buffer proof;
    struct dsdn_view step;
};

struct copy {
    struct entry *entries;
    size_t cnt;
};

struct memory_stream {
    struct proof_stream base;
    const struct copy *copy, *other;
    size_t at, reads;
    bool one_file;
    char file[32];
    struct dsdn_error replaced; /* why */
};

static int memory_next(struct proof_stream *stream, struct stored_proof *out, struct dsdn_error *error)
{
    struct memory_stream *s = (struct memory_stream *)stream;
    if (s->at == s->copy->cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the end");
    const struct entry *e = &s->copy->entries[s->at++];
    (void)snprintf(s->file, sizeof s->file, "file-%u", (unsigned)((e->height - 1) / FILE_HEIGHTS));
    *out = (struct stored_proof){e->height, {e->proof.bytes, e->proof.len}, e->step, s->one_file ? NULL : s->file};
    s->reads++;
    return DSDN_OK;
}

static int memory_seek(struct proof_stream *stream, uint64_t height, struct dsdn_error *error)
{
    struct memory_stream *s = (struct memory_stream *)stream;
    for (s->at = 0; s->at < s->copy->cnt && s->copy->entries[s->at].height < height;) s->at++;
    return (void)error, DSDN_OK;
}

static bool memory_replace(struct proof_stream *stream, uint64_t height, const struct dsdn_error *why)
{
    struct memory_stream *s = (struct memory_stream *)stream;
    if (!s->other) return (void)height, false;
    s->copy = s->other;
    s->other = NULL;
    s->replaced = *why;
    return true;
}

static void memory_close(struct proof_stream *stream)
{
    (void)stream;
}

static const struct proof_stream_ops single = {memory_next, memory_seek, NULL, memory_close},
                                     mirrored = {memory_next, memory_seek, memory_replace, memory_close};

static struct copy copy_of(const struct proof_chain *c)
{
    struct copy copy = {calloc(c->chain->head, sizeof *copy.entries), 0};
    for (uint64_t height = START; height <= c->chain->head; height++) {
        const struct dsdn_da_height *h = proof_chain_at(c, height);
        struct entry *e = &copy.entries[copy.cnt++];
        *e = (struct entry){height, {malloc(h->proof.len), h->proof.len, h->proof.len}, {NULL, 0}};
        memcpy(e->proof.bytes, h->proof.bytes, h->proof.len);
        if (height == START || height % STEP_EVERY == 0) e->step = h->step;
    }
    return copy;
}

static void copy_free(struct copy *copy)
{
    for (size_t i = 0; i < copy->cnt; i++) dsdn_buffer_free(&copy->entries[i].proof);
    free(copy->entries);
}

/* ---- reading ---- */

static struct height_source *open_source(const struct proof_chain *c, struct proof_stream *stream, uint64_t pin, unsigned jobs,
                                         struct dsdn_view saved, struct dsdn_error *error)
{
    static struct dsdn_genesis genesis;
    struct height_source *source;
    struct proof_source_options o = {.options = &options, .genesis = &genesis, .pin = {{.height = pin}, ANCHOR_USER}, .saved = saved};
    genesis.event.da_chain_id = (struct dsdn_view){(const uint8_t *)c->chain->config.chain_id, strlen(c->chain->config.chain_id)};
    genesis.event.da_start = START;
    genesis.event.da_start_hash = proof_chain_at(c, START)->hash;
    genesis.event.da_namespace = c->ns;
    memcpy(o.pin.header.hash, proof_chain_at(c, pin)->hash, 32);
    options.jobs = jobs;
    int rc = proof_source_open(&o, stream, &source, error);
    assert_int_equal(rc == DSDN_OK, source != NULL);
    return source;
}

static const struct dsdn_view nothing = {NULL, 0};

static bool is_real(const struct proof_chain *c, uint64_t height, const struct dsdn_da_height *got)
{
    const struct dsdn_da_height *real = proof_chain_at(c, height);
    bool same = got->height == height && dsdn_equal32(got->hash, real->hash) && got->time_ms == real->time_ms && got->blob_cnt == real->blob_cnt;
    for (uint32_t i = 0; same && i < got->blob_cnt; i++)
        same = got->blobs[i].len == real->blobs[i].len && memcmp(got->blobs[i].bytes, real->blobs[i].bytes, real->blobs[i].len) == 0;
    return same;
}

static void gives(struct height_source *source, const struct proof_chain *c, uint64_t height)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_da_height got;
    if (source->ops->get(source, height, &got, &error)) fail_msg("height %llu: %s", (unsigned long long)height, error.message);
    assert_true(is_real(c, height, &got));
}

struct outcome {
    int rc;
    uint64_t given_end, first_false, trusted_end;
    struct dsdn_error error;
    struct da_facts facts;
    struct proofs_read read;
};

/* Reads from a height to the end, and closes the source. */
static void finish(struct height_source *source, const struct proof_chain *c, uint64_t from, struct outcome *o)
{
    struct dsdn_da_height got;
    for (o->given_end = from; !(o->rc = source->ops->get(source, o->given_end, &got, &o->error)); o->given_end++)
        if (!o->first_false && !is_real(c, o->given_end, &got)) o->first_false = o->given_end;
    o->rc = source->ops->conclude(source, o->rc == DSDN_E_NOT_FOUND ? DSDN_OK : o->rc, &o->facts, &o->trusted_end, &o->error);
    proof_source_result(source, &o->read);
    if (!o->rc) assert_int_equal(source->ops->get(source, o->trusted_end, &got, NULL), DSDN_E_NOT_FOUND);
    height_source_close(source);
}

static struct outcome read_all(struct proof_stream *stream, uint64_t pin, unsigned jobs)
{
    struct outcome o = {.error = DSDN_ERROR_INIT};
    struct height_source *source = open_source(chain, stream, pin, jobs, nothing, &o.error);
    if (source)
        finish(source, chain, START, &o);
    else
        o.rc = o.error.code;
    return o;
}

static void is_whole(const struct outcome *o, uint64_t last)
{
    if (o->rc) fail_msg("%s", o->error.message);
    assert_int_equal(o->first_false, 0);
    assert_int_equal(o->given_end, last + 1);
    assert_int_equal(o->trusted_end, last + 1);
    assert_string_equal(o->facts.gap, "");
}

/* ---- damage ---- */

static uint64_t draw(uint64_t *seed, uint64_t below)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (*seed >> 33) % below;
}

static void remove_entries(struct copy *copy, size_t at, size_t cnt)
{
    for (size_t i = at; i < at + cnt; i++) dsdn_buffer_free(&copy->entries[i].proof);
    copy->cnt -= cnt;
    memmove(copy->entries + at, copy->entries + at + cnt, (copy->cnt - at) * sizeof *copy->entries);
}

/* Changes a header, and links all later ones to it. */
static void relink(struct copy *copy, size_t at)
{
    struct dsdn_header_link below, link;
    struct dsdn_buffer *proof = &copy->entries[at].proof;
    proof->bytes[16 + dsdn_load16(proof->bytes + 14) - 1] ^= 1;
    while (assert_true(dsdn_proof_link_read((struct dsdn_view){proof->bytes, proof->len}, &below)), ++at < copy->cnt) {
        proof = &copy->entries[at].proof;
        assert_true(dsdn_proof_link_read((struct dsdn_view){proof->bytes, proof->len}, &link));
        memcpy(memmem(proof->bytes, proof->len, link.previous, 32), below.hash, 32);
    }
}

enum damage { WITHHELD, CUT, REORDERED, ALTERED, FORK, FORK_WITHOUT_STEPS, FORGED_STEP, DAMAGES };

/* Returns the first height that is no longer as it was. */
static uint64_t damage(struct copy *copy, uint64_t seed)
{
    enum damage kind = (enum damage)(seed % DAMAGES);
    size_t at = 1 + draw(&seed, copy->cnt - 2);
    struct entry *e = &copy->entries[at], other = e[1];
    if (kind == FORGED_STEP) e = &copy->entries[(at / STEP_EVERY + 1) * STEP_EVERY - START];
    const uint64_t height = e->height;
    switch (kind) {
    case WITHHELD: remove_entries(copy, at, 1); break;
    case CUT: remove_entries(copy, at, copy->cnt - at); break;
    case REORDERED: e[1] = *e, *e = other; break;
    case ALTERED: e->proof.bytes[draw(&seed, e->proof.len)] ^= (uint8_t)(1u << draw(&seed, 8)); break;
    case FORGED_STEP: e->step = proof_chain_at(forger, height)->step; break;
    default: relink(copy, at);
    }
    for (size_t i = at; kind == FORK_WITHOUT_STEPS && i < copy->cnt; i++) copy->entries[i].step = nothing;
    return height;
}

static void damaged_heights_are_never_trusted(void **state)
{
    unsigned faults = 0, gaps = 0;
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct copy copy = copy_of(chain);
        const uint64_t damaged = damage(&copy, seed), pin = seed % 2 ? START : LAST;
        struct outcome one = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, pin, 1);
        struct outcome many = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, pin, 2 + (unsigned)(seed % 4));
        assert_true(one.rc || one.trusted_end <= damaged);
        assert_true(one.rc || one.read.overran == (one.given_end > one.trusted_end));
        assert_true(one.rc || (one.trusted_end < one.read.end) == (one.facts.gap[0] != 0));
        assert_true(one.rc == many.rc && one.given_end == many.given_end && one.trusted_end == many.trusted_end);
        assert_string_equal(one.error.message, many.error.message);
        assert_string_equal(one.facts.gap, many.facts.gap);
        *(one.rc ? &faults : &gaps) += 1;
        copy_free(&copy);
    }
    assert_true(faults > SEEDS / 4 && gaps > SEEDS / 4);
}

static void a_false_copy_never_reaches_the_follower(void **state)
{
    struct copy good = copy_of(chain);
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct copy copy = copy_of(chain);
        const uint64_t damaged = damage(&copy, seed), pin = seed % 2 ? START : LAST;
        struct memory_stream stream = {.base = {&mirrored, LAST}, .copy = &copy, .other = &good};
        struct outcome o = read_all(&stream.base, pin, 1 + (unsigned)(seed % 3));
        is_whole(&o, LAST);
        assert_null(stream.other);
        assert_non_null(strstr(stream.replaced.message, "height"));
        assert_non_null(strstr(stream.replaced.file, "file-"));

        o = read_all(&(struct memory_stream){.base = {&mirrored, LAST}, .copy = &copy}.base, pin, 2);
        assert_true(!o.first_false && o.given_end <= damaged && (o.rc || o.trusted_end <= damaged));
        copy_free(&copy);
    }
    copy_free(&good);
}

/* Its steps are good in themselves, and nothing contradicts them below a recent trusted header. */
static void a_mirror_with_a_chain_of_its_own_is_replaced(void **state)
{
    struct copy good = copy_of(chain), forged = copy_of(forger);
    struct memory_stream stream = {.base = {&mirrored, LAST}, .copy = &forged, .other = &good};
    (void)state;
    struct outcome o = read_all(&stream.base, LAST, 1);
    is_whole(&o, LAST);
    assert_string_equal(stream.replaced.message, "height 3: the header is not the one that the genesis names");
    copy_free(&good);
    copy_free(&forged);
}

static void a_false_header_is_reported_before_an_earlier_false_share(void **state)
{
    struct copy copy = copy_of(chain);
    struct dsdn_buffer *with_blob = &copy.entries[70 - START].proof;
    (void)state;
    with_blob->bytes[with_blob->len - 1] ^= 1;
    struct outcome o = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, START, 1);
    assert_int_equal(o.rc, DSDN_E_PROOF);
    assert_non_null(strstr(o.error.message, "height 70: row"));
    relink(&copy, 500 - START);
    o = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, START, 1);
    assert_string_equal(o.error.message, "height 520: the header is not the one that was signed");

    remove_entries(&copy, 75 - START, copy.cnt - (75 - START)); /* now no step covers the false share */
    o = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, START, 1);
    assert_true(!o.rc && o.read.overran && o.trusted_end == 41);
    assert_string_equal(o.facts.gap, "heights 41 to 74 are not linked to the trusted header; look up the last one and pass --trusted-header 74:HASH");

    remove_entries(&copy, 42 - START, copy.cnt - (42 - START)); /* one height follows the last step */
    o = read_all(&(struct memory_stream){.base.ops = &single, .copy = &copy}.base, START, 1);
    assert_true(!o.rc && o.given_end == 42 && o.trusted_end == 41 && o.read.overran);
    copy_free(&copy);
}

/* ---- going back and going on ---- */

static void each_proof_is_read_once(void **state)
{
    struct copy copy = copy_of(chain);
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct memory_stream stream = {.base = {i & 1 ? &mirrored : &single, LAST}, .copy = &copy};
        struct outcome o = read_all(&stream.base, i & 2 ? LAST : START, 1 + i);
        is_whole(&o, LAST);
        assert_int_equal(stream.reads, copy.cnt);
        assert_memory_equal(o.read.hash, proof_chain_at(chain, LAST)->hash, 32);
        assert_true(o.read.time_ms == proof_chain_at(chain, LAST)->time_ms && o.read.step_height == LAST && o.facts.trust.anchor.kind);
    }
    copy_free(&copy);
}

static void the_commits_that_are_checked_do_not_depend_on_the_start(void **state)
{
    static const struct {
        uint64_t spoilt;
        bool needed;
    } rows[] = {{2040, true}, {3040, false}};
    struct copy copy = copy_of(long_chain);
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        const uint64_t first = i % 2 ? 1000 : START;
        const struct copy part = {copy.entries + (first - START), 3201 - first};
        struct memory_stream stream = {.base.ops = &single, .copy = &part, .one_file = true};
        struct outcome o = {.error = DSDN_ERROR_INIT};
        spoil_votes(long_chain, rows[i / 2].spoilt);
        finish(open_source(long_chain, &stream.base, first, 1, nothing, &o.error), long_chain, first, &o);
        spoil_votes(long_chain, rows[i / 2].spoilt);
        assert_int_equal(dsdn_error_exit(o.rc), rows[i / 2].needed ? 3 : 0);
    }
    copy_free(&copy);
}

static void a_height_that_is_read_again_must_be_the_same(void **state)
{
    static const uint64_t order[] = {START, 300, 299, 301, 8800, 10, 11, 4098, 4099, 8801, 8500, START};
    struct copy copy = copy_of(long_chain), fork = copy_of(long_chain);
    struct dsdn_da_height got;
    (void)state;
    relink(&fork, 5);
    copy.entries[8700 - START].step = proof_chain_at(long_chain, 80)->step; /* a repeated step, long forgotten */
    for (unsigned jobs = 1; jobs <= 3; jobs += 2) {
        struct memory_stream stream = {.base.ops = &single, .copy = &copy};
        struct outcome o = {.error = DSDN_ERROR_INIT};
        struct height_source *source = open_source(long_chain, &stream.base, START, jobs, nothing, NULL);
        for (size_t i = 0; i < sizeof order / sizeof *order; i++) gives(source, long_chain, order[i]);
        gives(source, long_chain, 4500);
        stream.copy = &fork;
        assert_int_equal(source->ops->get(source, 20, &got, NULL), DSDN_E_CHAIN);
        assert_int_equal(source->ops->get(source, 8790, &got, NULL), DSDN_E_CHAIN);
        stream.copy = &copy;
        finish(source, long_chain, 8790, &o);
        is_whole(&o, LONG);
    }
    copy_free(&copy);
    copy_free(&fork);
}

static void a_saved_source_goes_on_without_the_earlier_proofs(void **state)
{
    struct copy copy = copy_of(long_chain);
    (void)state;
    for (unsigned i = 0; i < 6; i++) {
        const bool spoiled = i / 2 == 1, other_pin = i / 2 == 2;
        struct dsdn_buffer saved = {NULL, 0, 0};
        struct outcome o = {.error = DSDN_ERROR_INIT};
        struct memory_stream first = {.base = {i & 1 ? &mirrored : &single, LONG}, .copy = &copy}, second = first;
        struct height_source *source = open_source(long_chain, &first.base, LONG, 2, nothing, NULL);
        gives(source, long_chain, 8410);
        assert_int_equal(proof_source_save(source, &saved, NULL), DSDN_OK);
        height_source_close(source);
        saved.bytes[100] ^= spoiled;
        source = open_source(long_chain, &second.base, LONG - other_pin, 1, (struct dsdn_view){saved.bytes, saved.len}, NULL);
        for (uint64_t height = 8400; height <= LONG; height++) gives(source, long_chain, height);
        assert_int_equal(second.reads < 1000, !spoiled && !other_pin);
        gives(source, long_chain, 4000);
        finish(source, long_chain, LONG, &o);
        is_whole(&o, LONG);
        dsdn_buffer_free(&saved);
    }
    copy_free(&copy);
}

/* ---- files ---- */

static const char *path_of(const char *name)
{
    static char path[INPUT_DIR_MAX + 64];
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    return path;
}

static void flip_byte(const char *path, long offset)
{
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    int byte = fgetc(file);
    assert_true(!fseek(file, offset, SEEK_SET) && fputc(byte ^ 1, file) != EOF && !fclose(file));
}

static void an_archive_is_checked_while_its_proofs_are_read(void **state)
{
    const struct dsdn_archive_options layout = {.genesis = {(const uint8_t *)"genesis", 7}};
    struct dsdn_archive_writer *w;
    struct dsdn_archive_blob loser;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    (void)state;
    assert_int_equal(dsdn_archive_create(&dsdn_io_system, path_of("archive"), &layout, &w, NULL), DSDN_OK);
    for (uint64_t height = START; height <= LAST; height++) {
        assert_int_equal(dsdn_height_keep(w, (uint8_t[32]){0}, &(struct dsdn_da_height){.height = height, .proof = proof_chain_at(chain, height)->proof}, NULL, NULL), 0);
        if (height == 100) assert_int_equal(dsdn_archive_append_blob(w, DSDN_ARCHIVE_LOSER, 1, (const uint8_t *)"loser", 5, NULL), DSDN_OK);
    }
    assert_int_equal(dsdn_archive_finish(w, NULL, NULL), DSDN_OK);
    dsdn_archive_writer_close(w);
    for (int damaged = 0; damaged < 2; damaged++) {
        struct dsdn_source *archive;
        struct proof_stream *stream;
        struct outcome o = {.error = DSDN_ERROR_INIT};
        assert_int_equal(dsdn_archive_open(&dsdn_io_system, path_of("archive"), DSDN_ARCHIVE_CHECKED, &archive, NULL), DSDN_OK);
        if (damaged) flip_byte(path_of("archive"), (long)loser.offset + 70);
        if (!damaged) assert_int_equal(dsdn_archive_blob_next(archive, &(uint64_t){0}, 1u << DSDN_ARCHIVE_LOSER, &buffer, &loser, NULL), DSDN_OK);
        assert_int_equal(archive_stream_open(archive, &stream, NULL), DSDN_OK);
        struct height_source *source = open_source(chain, stream, LAST, 2, nothing, NULL);
        assert_int_equal(source->last, LAST);
        gives(source, chain, 560);
        finish(source, chain, START, &o);
        is_whole(&o, LAST);
        assert_int_equal(dsdn_archive_check(archive, NULL), damaged ? DSDN_E_CHECKSUM : DSDN_OK);
        dsdn_source_close(archive);
    }
    dsdn_buffer_free(&buffer);
}

static struct outcome read_store(const char *name, uint64_t pin)
{
    struct proof_stream *stream;
    assert_int_equal(store_stream_open(path_of(name), START, pin, &stream, NULL), DSDN_OK);
    return read_all(stream, pin, 2);
}

static void a_data_directory_is_read_to_its_newest_step(void **state)
{
    struct proof_store *store;
    struct stat status;
    (void)state;
    assert_int_equal(proof_files_open(&(struct proof_files_options){.dir = path_of("proofs")}, &store, NULL), DSDN_OK);
    for (uint64_t height = 1; height <= LAST; height++) {
        const struct dsdn_da_height *h = proof_chain_at(chain, height);
        assert_true(store->ops->add(store, height, h->time_ms, h->proof, height % 256 == 1 ? h->step : nothing));
    }
    FILE *begun = fopen(path_of("proofs/000000002000"), "w"); /* a file that the daemon has only just created */
    assert_true(begun && !fclose(begun));
    struct outcome o = read_store("proofs", START);
    is_whole(&o, 513);
    assert_int_equal(stat(path_of("proofs/000000002000"), &status), 0);
    o = read_store("proofs", 550);
    is_whole(&o, 550);
    for (uint64_t height = 570; height <= 590; height += 10) store->ops->note_step(store, height, proof_chain_at(chain, height)->step);
    o = read_store("proofs", START);
    is_whole(&o, 590);
    flip_byte(path_of("proofs/newest-step"), 100); /* as while it is being overwritten */
    o = read_store("proofs", START);
    is_whole(&o, 580);
    proof_store_close(store);
}

static int set_up(void **state)
{
    struct dsdn_devnet_config config = proof_chain_config();
    (void)state;
    config.foreign_k = 4;
    proof_chain_grow(chain = proof_chain_new(NULL, &config, LAST), LAST, 7, 1500);
    config.seed[0] = 'x';
    proof_chain_grow(forger = proof_chain_new(NULL, &config, LAST), LAST, 0, 0);
    config.foreign_k = 0;
    config.validator_cnt = 1;
    proof_chain_grow(long_chain = proof_chain_new(NULL, &config, LONG), LONG, 100, 100);
    return temporary_directory(dir, sizeof dir, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    proof_chain_free(chain);
    proof_chain_free(forger);
    proof_chain_free(long_chain);
    temporary_remove(dir);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_proof_is_read_once),
        cmocka_unit_test(the_commits_that_are_checked_do_not_depend_on_the_start),
        cmocka_unit_test(damaged_heights_are_never_trusted),
        cmocka_unit_test(a_false_copy_never_reaches_the_follower),
        cmocka_unit_test(a_mirror_with_a_chain_of_its_own_is_replaced),
        cmocka_unit_test(a_false_header_is_reported_before_an_earlier_false_share),
        cmocka_unit_test(a_height_that_is_read_again_must_be_the_same),
        cmocka_unit_test(a_saved_source_goes_on_without_the_earlier_proofs),
        cmocka_unit_test(an_archive_is_checked_while_its_proofs_are_read),
        cmocka_unit_test(a_data_directory_is_read_to_its_newest_step),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
