/* listing_write.c: makes a listing of a bucket's entries. */
#include "products/storage/buckets/listing.h"

#include "log/array.h"
#include "log/hash.h"
#include "products/storage/buckets/customer_key.h"
#include "products/storage/buckets/map.h"
#include "products/storage/buckets/private.h"

#include <assert.h>
#include <sodium.h>

struct placed_span {
    struct listing_source source;
    uint64_t offset;
    uint32_t len;
};

/* An extent that has stored bytes. */
struct listing_part {
    uint64_t offset, size;
    uint8_t enc, key[32];
    uint32_t span_cnt;
    struct placed_span *spans;
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the listing of an input");
}

static int order_of(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* ---- paths ---- */

static unsigned rank_of(char c)
{
    return c == '/' ? 1 : 2u * (uint8_t)c;
}

int listing_path_compare(const char *a, const char *b)
{
    while (*a && *a == *b) a++, b++;
    return order_of(rank_of(*a), rank_of(*b));
}

const char *listing_path_fault(const char *path)
{
    for (;; path++) {
        const size_t len = strcspn(path, "/");
        if (!len) return "has an empty name";
        if (len <= 2 && !strncmp(path, "..", len)) return "has the name . or ..";
        if (len > LISTING_NAME_MAX) return "has a name of more than 255 bytes";
        path += len;
        if (!*path) return NULL;
    }
}

/* ---- files ---- */

static int place_span(struct bucket *b, struct bucket_span span, struct placed_span *out,
                      struct dsdn_error *error)
{
    struct pack_place place;
    uint64_t size;
    int rc = bucket_locate(b, span.pack, &place, error);
    if (rc) return rc;
    if (span.offset > place.len || span.len > place.len - span.offset)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a span of it is outside its pack");
    *out = (struct placed_span){
        .source = {.id = place.volume ? place.volume : span.pack, .is_volume = place.volume != 0},
        .offset = place.offset + span.offset,
        .len = span.len};
    return listing_source_look_up(b->space->options.remote, &b->id, &out->source, &size, error);
}

static int place_parts(struct bucket *b, const struct bucket_entry *e, struct listing_file *file,
                       struct dsdn_error *error)
{
    struct placed_span *next = (struct placed_span *)(file->parts + file->part_cnt);
    struct listing_part *part = file->parts;
    uint64_t offset = 0;
    int rc = DSDN_OK;
    for (const struct bucket_extent *x = e->extents; !rc && x < e->extents + e->extent_cnt; x++) {
        offset += x->size;
        if (!x->span_cnt) continue; /* empty, or a hole */
        *part = (struct listing_part){.offset = offset - x->size,
                                      .size = x->size,
                                      .enc = x->enc,
                                      .span_cnt = x->span_cnt,
                                      .spans = next};
        memcpy(part++->key, x->key, 32);
        for (uint32_t i = 0; !rc && i < x->span_cnt; i++) rc = place_span(b, x->spans[i], next++, error);
    }
    return rc;
}

static void hash_version(const struct bucket_entry *e, struct listing_file *file)
{
    uint8_t facts[8 + sizeof e->md5 + 2 + 1];
    dsdn_store64(facts, e->size);
    memcpy(facts + 8, e->md5, sizeof e->md5);
    dsdn_store16(facts + 8 + sizeof e->md5, e->parts);
    facts[sizeof facts - 1] = file->is_executable;
    dsdn_tagged("dsdn/input-version/1", facts, sizeof facts, file->version);
}

int listing_file_make(struct bucket *b, const struct bucket_entry *e, const char *path, bool is_executable,
                      struct listing_file *file, struct dsdn_error *error)
{
    size_t span_cnt = 0;
    *file =
        (struct listing_file){.is_folder = !e, .is_executable = e && is_executable, .size = e ? e->size : 0};
    if (e && bucket_entry_needs_key(e))
        return dsdn_fail(error, DSDN_E_FORMAT, "it is encrypted with a customer's key (SSE-C)");
    for (uint32_t i = 0; e && i < e->extent_cnt; i++) {
        file->part_cnt += e->extents[i].span_cnt != 0;
        span_cnt += e->extents[i].span_cnt;
    }
    /* One block holds the parts, their spans and the path. */
    const size_t len = file->part_cnt * sizeof *file->parts + span_cnt * sizeof(struct placed_span);
    file->parts = calloc(1, len + strlen(path) + 1);
    if (!file->parts) return fail_memory(error);
    file->path = memcpy((char *)file->parts + len, path, strlen(path) + 1);
    if (!e) return DSDN_OK;
    hash_version(e, file);
    int rc = place_parts(b, e, file, error);
    if (rc) listing_file_free(file);
    return rc;
}

void listing_file_free(struct listing_file *file)
{
    if (file->parts) sodium_memzero(file->parts, file->part_cnt * sizeof *file->parts);
    free(file->parts);
    *file = (struct listing_file){.path = NULL};
}

/* ---- the tree ---- */

struct node {
    const char *name;
    const struct listing_file *file; /* NULL: only a path implies this folder */
    uint32_t parent;                 /* an index of `nodes` */
    uint32_t number;                 /* in the listing */
    uint16_t depth;
    uint8_t name_len, kind;
};

struct extent {
    const struct listing_part *part;
    uint32_t number; /* of its node */
};

struct writer {
    struct node *nodes; /* in the order of their paths */
    size_t node_cnt, node_cap;
    uint32_t *order; /* their indexes in the order of the listing */
    struct extent *extents;
    size_t extent_cnt, extent_cap;
    struct listing_source *sources; /* sorted, each once */
    size_t source_cnt, source_cap;
    struct dsdn_buffer *out;
    bool failed; /* for lack of memory */
};

/* Adds the nodes of a path below `folder`, except those that the last path has added. */
static void add_path(struct writer *w, uint32_t folder, const char *path, const char *last_path,
                     const struct listing_file *file)
{
    size_t shared = 0;
    uint16_t depth = w->nodes[folder].depth;
    for (size_t i = 0; last_path[i] && last_path[i] == path[i]; i++)
        if (path[i] == '/') shared = i + 1, depth++;
    uint32_t parent = (uint32_t)w->node_cnt - 1;
    while (w->nodes[parent].depth > depth) parent = w->nodes[parent].parent;
    for (const char *name = path + shared; !w->failed; name++) {
        const size_t len = strcspn(name, "/");
        const struct node n = {.name = name,
                               .file = name[len] ? NULL : file,
                               .parent = parent,
                               .depth = ++depth,
                               .name_len = (uint8_t)len,
                               .kind = LISTING_FOLDER};
        parent = (uint32_t)w->node_cnt;
        w->failed = !ARRAY_ADD(w->nodes, w->node_cnt, w->node_cap, n);
        name += len;
        if (!*name) return;
    }
}

static int build_tree(struct writer *w, const char *target, const struct listing_file *const *files,
                      size_t cnt, struct dsdn_error *error)
{
    uint64_t bytes = 0;
    if (!ARRAY_ADD(w->nodes, w->node_cnt, w->node_cap, (struct node){.name = ""})) return fail_memory(error);
    add_path(w, 0, target, "", NULL);
    const uint32_t top = (uint32_t)w->node_cnt - 1;
    for (uint32_t i = 0; i < top; i++) w->nodes[i].kind = LISTING_PARENT;
    for (size_t i = 0; i < cnt && !w->failed; i++) {
        const struct listing_file *f = files[i];
        assert(!i || listing_path_compare(files[i - 1]->path, f->path) < 0);
        add_path(w, top, f->path, i ? files[i - 1]->path : "", f);
        if (!f->is_folder) w->nodes[w->node_cnt - 1].kind = f->is_executable ? LISTING_PROGRAM : LISTING_FILE;
        bytes += f->size + LISTING_BLOCK;
        if (w->node_cnt > LISTING_NODES_MAX || f->size > LISTING_SIZE_MAX || bytes > LISTING_SIZE_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE,
                             "one run takes at most %d files and folders, and 8 TiB; --each divides an input",
                             LISTING_NODES_MAX);
        if (strlen(target) + 1 + strlen(f->path) > LISTING_PATH_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the path of %.200s would exceed %d bytes", f->path,
                             LISTING_PATH_MAX);
    }
    return w->failed ? fail_memory(error) : DSDN_OK;
}

/* Level by level, which keeps the children of a folder together. */
static bool number_nodes(struct writer *w)
{
    uint32_t first[LISTING_PATH_MAX / 2 + 3] = {0};
    w->order = calloc(w->node_cnt, sizeof *w->order);
    if (!w->order) return false;
    for (size_t i = 0; i < w->node_cnt; i++) first[w->nodes[i].depth + 1]++;
    for (size_t depth = 1; depth < sizeof first / sizeof *first; depth++) first[depth] += first[depth - 1];
    for (uint32_t i = 0; i < w->node_cnt; i++) {
        w->nodes[i].number = first[w->nodes[i].depth]++;
        w->order[w->nodes[i].number] = i;
    }
    return true;
}

/* ---- places ---- */

static int compare_sources(const void *left, const void *right)
{
    const struct listing_source *a = left, *b = right;
    return a->is_volume != b->is_volume ? a->is_volume - b->is_volume : order_of(a->id, b->id);
}

static int compare_extents(const void *left, const void *right)
{
    const struct extent *a = left, *b = right;
    int order = compare_sources(&a->part->spans->source, &b->part->spans->source);
    if (!order) order = order_of(a->part->spans->offset, b->part->spans->offset);
    if (!order) order = order_of(a->number, b->number);
    return order ? order : order_of(a->part->offset, b->part->offset);
}

static bool sort_extents(struct writer *w)
{
    for (const struct node *n = w->nodes; n < w->nodes + w->node_cnt; n++)
        for (uint32_t i = 0; n->file && i < n->file->part_cnt; i++)
            if (!ARRAY_ADD(w->extents, w->extent_cnt, w->extent_cap,
                           (struct extent){&n->file->parts[i], n->number}))
                return false;
    if (w->extent_cnt) qsort(w->extents, w->extent_cnt, sizeof *w->extents, compare_extents);
    return true;
}

static bool list_sources(struct writer *w)
{
    size_t kept = 0;
    for (const struct extent *x = w->extents; x < w->extents + w->extent_cnt; x++)
        for (uint32_t i = 0; i < x->part->span_cnt; i++) {
            const struct listing_source *source = &x->part->spans[i].source;
            if (w->source_cnt && !compare_sources(source, &w->sources[w->source_cnt - 1])) continue;
            if (!ARRAY_ADD(w->sources, w->source_cnt, w->source_cap, *source)) return false;
        }
    if (w->source_cnt) qsort(w->sources, w->source_cnt, sizeof *w->sources, compare_sources);
    for (size_t i = 0; i < w->source_cnt; i++)
        if (!kept || compare_sources(&w->sources[i], &w->sources[kept - 1]))
            w->sources[kept++] = w->sources[i];
    w->source_cnt = kept;
    return true;
}

/* ---- bytes ---- */

static void put(struct writer *w, const void *bytes, size_t len)
{
    w->failed = w->failed || dsdn_buffer_add(w->out, bytes, len, NULL);
}

static void put_number(struct writer *w, uint64_t number, size_t len)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, number);
    put(w, bytes, len);
}

static void put_node(struct writer *w, const struct node *n)
{
    put_number(w, n->file ? n->file->size : 0, 8);
    put_number(w, w->nodes[n->parent].number, 4);
    put_number(w, n->kind, 1);
    put_number(w, n->name_len, 1);
    put(w, n->name, n->name_len);
}

static void put_extent(struct writer *w, const struct extent *x)
{
    const struct listing_part *part = x->part;
    put_number(w, x->number, 4);
    put_number(w, part->offset, 8);
    put_number(w, part->size, 8);
    put_number(w, part->enc, 1);
    put_number(w, part->span_cnt, 4);
    if (part->enc) put(w, part->key, 32);
    for (const struct placed_span *span = part->spans; span < part->spans + part->span_cnt; span++) {
        const struct listing_source *source =
            bsearch(&span->source, w->sources, w->source_cnt, sizeof *w->sources, compare_sources);
        put_number(w, (uint64_t)(source - w->sources), 4);
        put_number(w, span->offset, 8);
        put_number(w, span->len, 4);
    }
}

static void put_all(struct writer *w, const struct bucket_id *bucket)
{
    static const uint8_t zeros[LISTING_BLOCK];
    put(w, LISTING_MAGIC, strlen(LISTING_MAGIC));
    put_number(w, LISTING_VERSION, 4);
    put_number(w, w->source_cnt, 4);
    put_number(w, w->node_cnt - 1, 4);
    put_number(w, w->extent_cnt, 4);
    put(w, bucket->owner, 32);
    put(w, bucket->head, 32);
    for (size_t i = 0; i < w->source_cnt; i++) {
        put_number(w, w->sources[i].id, 8);
        put_number(w, w->sources[i].is_volume, 1);
        put(w, w->sources[i].mark, 32);
    }
    for (size_t i = 1; i < w->node_cnt; i++) put_node(w, &w->nodes[w->order[i]]);
    for (size_t i = 0; i < w->extent_cnt; i++) put_extent(w, &w->extents[i]);
    if (w->out->len % LISTING_BLOCK) put(w, zeros, LISTING_BLOCK - w->out->len % LISTING_BLOCK);
}

int listing_write(const struct bucket_id *bucket, const char *target, const struct listing_file *const *files,
                  size_t cnt, struct dsdn_buffer *bytes, struct dsdn_error *error)
{
    struct writer w = {.out = bytes};
    assert(cnt && !listing_path_fault(target));
    *bytes = (struct dsdn_buffer){.bytes = NULL};
    int rc = build_tree(&w, target, files, cnt, error);
    if (!rc && !(number_nodes(&w) && sort_extents(&w) && list_sources(&w))) rc = fail_memory(error);
    if (!rc) put_all(&w, bucket);
    if (!rc && w.failed) rc = fail_memory(error);
    if (!rc && bytes->len > LISTING_BYTES_MAX)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE,
                       "the names and keys of the input exceed 256 MiB; --each divides an input");
    free(w.nodes);
    free(w.order);
    free(w.extents);
    free(w.sources);
    return rc;
}
