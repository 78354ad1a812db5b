/* outage.c: `outage`: does the primary have everything that a fallback layer certified while it was away? The
 * archive, which the coordinator makes, holds those batches, the one before and the one behind them, and the
 * proofs of the heights where they stand.  Genesis and one header of the primary are enough to check it; no
 * state is needed:
 *
 *   - headers of the heights hang on the trusted one, and the proofs show all blobs of the network in each of
 * them;
 *   - batches are a chain of hashes, so none between the first and the last is left out;
 *   - each has its place, byte for byte: with a certificate of the quorum or the emergency store, or, before
 * and behind the outage, without one.  So nothing of the outage is pending. */
#include "products/audit/audit.h"
#include "products/audit/check/scan.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/derive/signed_again.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/decide/words.h"
#include "products/audit/tell/members.h"
#include "log/array.h"

#include "sinks/audit/quorum_set.h"
#include "log/hash.h"
#include "log/typed.h"
#include "log/archive.h"
#include "log/text/plural.h"

#include <stdlib.h>

enum { SETS_MAX = 4096 };

/* A batch, and its lowest place on the primary. */
struct placed {
    uint8_t hash[32], publisher[32], signature[DSDN_SIGNATURE_LEN];
    uint64_t height; /* DSDN_HEIGHT_NONE: none yet */
    uint32_t index;
    bool certified, emergency; /* it stands there with a certificate; of the emergency store */
};

struct outage {
    const struct audit_options *options;
    struct input input;
    struct height_source *proofs;
    struct quorum_set *sets; /* sets[i]: set i, from the genesis on */
    uint32_t set_cnt, set_cap;
    struct quorum_set named; /* --trusted-validators; cnt 0: nobody was named */
    uint32_t unknown;        /* a set that signed and is none of these; 0: no such */
    struct placed *batches;
    uint64_t first, cnt; /* their sequences */
    uint64_t from, to;   /* heights */
    uint8_t header[32];  /* of `to` */
    uint64_t certified, quorum, pending;
    uint64_t begin, end; /* the first that was certified, and behind the last */
};

/* ---- whose certificates count ---------------------------------------------------------------- */

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static int read_named(struct outage *o, const char *list, struct dsdn_error *error)
{
    struct quorum_set *s = &o->named;
    int rc = DSDN_OK;
    s->percent = 67;
    while (!rc && list && *list) {
        size_t len = strcspn(list, ",");
        if (s->cnt == sizeof s->members / 32)
            return dsdn_fail(error, DSDN_E_USAGE, "--trusted-validators lists too many keys");
        rc = dsdn_typed_hex("--trusted-validators", list, len, s->members[s->cnt++], 32, error);
        list += len + (list[len] == ',');
    }
    qsort(s->members, s->cnt, 32, compare);
    return rc;
}

static int read_sets(struct outage *o, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_archive_blob blob;
    uint64_t cursor = 0;
    int rc = read_named(o, o->options->trusted_validators, error);
    o->sets = calloc(1, sizeof *o->sets);
    if (!rc && !o->sets) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a quorum set");
    if (!rc) o->set_cnt = quorum_set_first(o->sets, &o->input.genesis);
    while (!rc && o->set_cnt && o->set_cnt < SETS_MAX &&
           !(rc = dsdn_archive_blob_next(o->input.source, &cursor, 1u << DSDN_ARCHIVE_DECLARATION, &buffer,
                                         &blob, error))) {
        struct quorum_set next = o->sets[o->set_cnt - 1];
        const uint8_t *p = blob.bytes;
        struct dsdn_bundle bundle;
        if (dsdn_bundle_next(blob.bytes, &p, blob.bytes + blob.len, &bundle, NULL) ||
            !quorum_set_next(&next, &o->input.genesis, &bundle))
            continue; /* whoever it names is nobody then */
        if (!ARRAY_ADD(o->sets, o->set_cnt, o->set_cap, next))
            rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u quorum sets", o->set_cnt);
    }
    dsdn_buffer_free(&buffer);
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc;
}

static bool counts(struct outage *o, const struct dsdn_certificate *c, const struct dsdn_batch *b)
{
    const uint8_t *genesis = o->input.genesis.hash;
    const struct dsdn_list *store = &o->input.genesis.event.emergency_members;
    if (c->set_id == DSDN_EMERGENCY_SET)
        return !dsdn_certificate_verify(c, store->items, store->count, 67, genesis, b->header.sequence,
                                        b->hash, NULL, NULL);
    const struct quorum_set *s = c->set_id < o->set_cnt ? &o->sets[c->set_id] : &o->named;
    if (!s->cnt) o->unknown = c->set_id;
    return s->cnt && !dsdn_certificate_verify(c, s->members[0], s->cnt, s->percent, genesis,
                                              b->header.sequence, b->hash, NULL, NULL);
}

/* ---- the batches ----------------------------------------------------------------------------- */

static int read_batches(struct outage *o, struct dsdn_error *error)
{
    struct dsdn_source *s = o->input.source;
    struct dsdn_record record;
    struct scan scan;
    const struct dsdn_batch *b = &scan.prepared.batch;
    o->first = s->first;
    if (!s->count) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the archive contains no batches");
    o->batches = calloc(s->count, sizeof *o->batches);
    if (!o->batches)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %llu batches", (unsigned long long)s->count);
    int rc = scan_open(&scan, &o->input, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, o->options, error);
    memcpy(scan.prev, dsdn_archive_info(s)->prev, 32);
    scan.has_prev = true;
    if (!rc) rc = dsdn_source_seek(s, o->first, error);
    while (!rc && o->cnt < s->count) {
        struct placed *p = &o->batches[o->cnt];
        rc = scan_next(&scan, &record, error);
        if (rc && rc != DSDN_E_SIGNATURE) break; /* a wrong header is the better explanation of that */
        if (!dsdn_equal32(b->header.genesis, o->input.genesis.hash))
            rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the batch belongs to another network");
        else if (b->header.sequence != o->first + o->cnt++)
            rc = dsdn_fail(error, DSDN_E_CHAIN, "the batch does not follow the one before it");
        if (rc) dsdn_error_in(error, record.sequence);
        *p = (struct placed){.height = DSDN_HEIGHT_NONE};
        memcpy(p->hash, b->hash, 32);
        memcpy(p->publisher, b->header.publisher, 32);
        memcpy(p->signature, b->signature, sizeof p->signature);
    }
    scan_close(&scan);
    return rc;
}

/* ---- their places ---------------------------------------------------------------------------- */

/* Anybody posts what he likes: only what the authority or a set signed says something. */
static int place(struct outage *o, uint64_t height, const struct dsdn_da_blob *blob, struct dsdn_error *error)
{
    struct dsdn_certificate certificate = {.len = 0};
    struct dsdn_batch b;
    uint8_t digest[32];
    if (!blob->bytes || blob->len < 4) return DSDN_OK;
    bool wrapped = memcmp(blob->bytes, "DSDC", 4) == 0;
    if (wrapped ? dsdn_certified_decode(blob->bytes, blob->len, &certificate, &b, NULL)
                : dsdn_batch_decode(blob->bytes, blob->len, &b, NULL))
        return DSDN_OK;
    if (!dsdn_equal32(b.header.genesis, o->input.genesis.hash) || b.header.sequence < o->first ||
        b.header.sequence - o->first >= o->cnt)
        return DSDN_OK;
    struct placed *p = &o->batches[b.header.sequence - o->first];
    dsdn_batch_message(b.bytes, digest);
    if (wrapped ? !counts(o, &certificate, &b)
                : !dsdn_equal32(b.header.publisher, p->publisher) ||
                      !dsdn_verify(NULL, b.header.publisher, digest, b.signature))
        return DSDN_OK;
    if (!dsdn_equal32(b.hash, p->hash)) {
        dsdn_fail(error, DSDN_E_EQUIVOCATION,
                  "Celestia has a competing batch with this sequence number at height %llu, %s",
                  (unsigned long long)height, wrapped ? "certified" : "signed by the same sequencer");
        return dsdn_error_in(error, b.header.sequence), DSDN_E_EQUIVOCATION;
    }
    dsdn_body_hash(b.body, b.header.body_len, digest);
    if (!dsdn_equal32(digest, b.header.body_hash) || !is_signed_alike(&b, p->signature)) return DSDN_OK;
    if (p->height == DSDN_HEIGHT_NONE) {
        p->height = height;
        p->index = blob->index;
    }
    p->emergency = p->emergency || (wrapped && !p->certified && certificate.set_id == DSDN_EMERGENCY_SET);
    p->certified = p->certified || (wrapped && !dsdn_zero32(b.header.publisher));
    return DSDN_OK;
}

static int place_heights(struct outage *o, struct dsdn_error *error)
{
    struct dsdn_da_height height;
    for (uint64_t h = o->from;; h++) {
        int rc = options_stopped(o->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted; run the command again")
                                             : o->proofs->ops->get(o->proofs, h, &height, error);
        if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        for (uint32_t i = 0; !rc && i < height.blob_cnt; i++) rc = place(o, h, &height.blobs[i], error);
        if (rc) return rc;
        memcpy(o->header, height.hash, 32);
    }
}

static int place_all(struct outage *o, struct dsdn_error *error)
{
    struct da_facts unused;
    struct proofs_read read;
    uint64_t trusted_end;
    proof_source_result(o->proofs, &read);
    o->from = read.first;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int placed = place_heights(o, &why);
    int rc = placed == DSDN_E_INTERRUPTED ? DSDN_OK : o->proofs->ops->conclude(o->proofs, DSDN_OK, &unused, &trusted_end, error);
    if (rc) return rc;
    proof_source_result(o->proofs, &read);
    o->to = read.end - 1;
    if (placed != DSDN_E_INTERRUPTED && read.trusted_end < read.end)
        return dsdn_fail(error, DSDN_E_UNVERIFIED,
                         "heights %llu to %llu are not linked to a trusted Celestia header: look up the last one on "
                         "a node or explorer that you trust, and pass --trusted-header %llu:HASH",
                         (unsigned long long)o->from, (unsigned long long)o->to, (unsigned long long)o->to);
    if (placed) *error = why;
    return placed;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

/* Whoever signed the batch behind the outage signed one that was certified. */
static bool is_known(const struct outage *o, const uint8_t publisher[32])
{
    for (uint64_t i = 0; i < o->cnt; i++)
        if (o->batches[i].certified && dsdn_equal32(o->batches[i].publisher, publisher)) return true;
    return false;
}

static int judge(struct outage *o, struct dsdn_error *error)
{
    uint64_t lacks = 0;
    for (uint64_t i = o->cnt; i-- > 0;) {
        const struct placed *p = &o->batches[i];
        if (p->height == DSDN_HEIGHT_NONE) lacks = o->first + i, o->pending++;
        if (!p->certified) continue;
        o->begin = o->first + i;
        if (!o->certified++) o->end = o->first + i + 1;
        o->quorum += !p->emergency;
    }
    const struct placed *last = &o->batches[o->cnt - 1];
    if (o->unknown && o->pending)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "quorum set %u certified it, but the file does not link that set to the genesis: list its "
                         "members with --trusted-validators",
                         o->unknown);
    if (o->pending)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "Celestia lacks %s in these heights, starting with batch %llu",
                         COUNTED(o->pending, "batch", "batches"), (unsigned long long)lacks);
    if (!o->certified)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no batch here was certified: there was no outage");
    if (o->begin == o->first && o->first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the batch before the outage is missing: it may have begun earlier");
    if (last->certified || !is_known(o, last->publisher))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the batch after the outage is missing: others may be pending");
    return DSDN_OK;
}

static void put_places(const struct outage *o, struct dsdn_text *t)
{
    dsdn_text_key(t, "places");
    dsdn_text_open(t, '[');
    for (uint64_t i = 0; i < o->cnt; i++) {
        const struct placed *p = &o->batches[i];
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "seq", o->first + i);
        dsdn_text_member_hex(t, "hash", p->hash, 32);
        dsdn_text_member_string(t, "layer",
                                !p->certified  ? "primary"
                                : p->emergency ? "emergency"
                                               : "quorum");
        member_u64(t, "height", p->height, p->height != DSDN_HEIGHT_NONE);
        dsdn_text_member_u64(t, "index", p->index);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_json(const struct outage *o, struct dsdn_text *t, int rc, const struct dsdn_error *failure,
                     const char *good)
{
    const struct {
        const char *name;
        uint64_t value;
    } members[] = {{"first_seq", o->begin},
                   {"last_seq", o->certified ? o->end - 1 : 0},
                   {"batches", o->certified},
                   {"quorum", o->quorum},
                   {"emergency", o->certified - o->quorum},
                   {"pending", o->pending},
                   {"from_height", o->from},
                   {"to_height", o->to}};
    dsdn_text_open(t, '{');
    member_bool(t, "ok", !rc);
    dsdn_text_member_hex(t, "genesis", o->input.genesis.hash, 32);
    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        dsdn_text_member_u64(t, members[i].name, members[i].value);
    dsdn_text_member_hex(t, "header", o->header, 32);
    put_places(o, t);
    verdict_member(t, rc, failure, good);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

static int report(const struct outage *o, int rc, const struct dsdn_error *failure, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    static const char good[] =
        "Celestia has every batch of the outage, byte for byte, and nothing is pending";
    char header[65];
    dsdn_text_init(t, (size_t)1 << 30, 0);
    dsdn_hex_encode(o->header, 32, header);
    if (o->options->json) {
        put_json(o, t, rc, failure, good);
    } else {
        if (o->certified)
            dsdn_text_format(
                t, "%-13s batches %llu to %llu; %llu certified by the quorum, %llu by the emergency store\n",
                "outage:", (unsigned long long)o->begin, (unsigned long long)o->end - 1,
                (unsigned long long)o->quorum, (unsigned long long)(o->certified - o->quorum));
        dsdn_text_format(t, "%-13s heights %llu to %llu, header %s\n",
                         "primary:", (unsigned long long)o->from, (unsigned long long)o->to, header);
        dsdn_text_format(t, "%-13s %llu\n", "pending:", (unsigned long long)o->pending);
        verdict_line(t, rc, failure, good);
    }
    return print_text(o->options->out, t, error);
}

static int work(struct outage *o, struct dsdn_error *error)
{
    const struct audit_options *options = o->options;
    struct proof_source_options proofs = {.options = options, .genesis = &o->input.genesis};
    struct proof_stream *stream = NULL;
    if (!options->genesis)
        return dsdn_fail(error, DSDN_E_USAGE, "outage requires --genesis FILE to identify the log");
    int rc = input_open_unpinned(&o->input, options->arguments.items[0], options, error);
    if (!rc && o->input.kind != INPUT_ARCHIVE)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "outage requires the file that `dsdn-coordinator fallback proof` writes");
    if (!rc) rc = input_check(&o->input, error);
    if (!rc) rc = celestia_pin(options, &o->input.genesis, &proofs.pin.header.height, proofs.pin.header.hash, error);
    if (!rc && !proofs.pin.header.height && options->trusted_header)
        rc = dsdn_fail(error, DSDN_E_UNVERIFIED,
                       "outage contacts no node, so --trusted-header node would trust the file itself; pass "
                       "HEIGHT:HASH");
    if (!rc) rc = read_sets(o, error);
    if (!rc) rc = read_batches(o, error);
    if (!rc) rc = archive_stream_open(o->input.source, &stream, error);
    if (!rc) rc = proof_source_open(&proofs, stream, &o->proofs, error);
    if (!rc && !o->proofs) rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the archive has no proofs of heights");
    if (!rc) rc = place_all(o, error);
    if (rc) return rc;
    rc = judge(o, error);
    const int printed = report(o, rc, error, rc ? NULL : error);
    return rc ? rc : printed;
}

int audit_outage(const struct audit_options *options, struct dsdn_error *error)
{
    struct outage *o = calloc(1, sizeof *o);
    if (!o) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    o->options = options;
    int rc = work(o, error);
    height_source_close(o->proofs);
    input_close(&o->input);
    free(o->sets);
    free(o->batches);
    free(o);
    return rc;
}
