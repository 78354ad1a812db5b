/* proof_check.c: what many proofs show by themselves. */
#include "adapters/celestia/verify/proof_format.h"

#include <stdlib.h>

enum { GROUP = 32 }; /* proofs whose hashes share lanes */

/* The proofs of a group that could be read. */
struct group {
    size_t cnt;
    struct dsdn_proof_check *checks[GROUP];
    struct proof_parts parts[GROUP];
};

/* Many proofs do not fit the processor's cache.  This asks for a check, and for its proof as far as that of an empty height goes.
 * Unless it is inlined first, gcc removes a function that only prefetches. */
static inline __attribute__((always_inline)) void prefetch(const struct dsdn_proof_check *c)
{
    for (size_t at = 0; at < c->proof.len && at < 1536; at += 64) __builtin_prefetch(c->proof.bytes + at);
    for (size_t at = 64; at <= sizeof *c; at += 64) __builtin_prefetch((const uint8_t *)c + at);
}

/* Takes the first GROUP of cnt. */
static void check_headers(struct group *g, struct dsdn_proof_check *checks, size_t cnt)
{
    const struct dsdn_celestia_header *headers[GROUP];
    uint8_t *hashes[GROUP];
    g->cnt = 0;
    for (struct dsdn_proof_check *c = checks; c < checks + (cnt < GROUP ? cnt : GROUP); c++) {
        if (checks + cnt - c > 3) prefetch(c + 3);
        c->readable = !proof_split(c->proof, &g->parts[g->cnt], NULL) && !proof_header(g->parts[g->cnt].header, &c->header, NULL);
        if (!c->readable) continue;
        headers[g->cnt] = &c->header;
        hashes[g->cnt] = c->hash;
        g->checks[g->cnt++] = c;
    }
    if (g->cnt) dsdn_celestia_header_hashes(headers, hashes, g->cnt);
}

/* Empty blocks all have the same data root and row set. */
static bool repeats(const struct dsdn_row_set_job *before, const struct dsdn_row_set_job *job)
{
    return dsdn_equal32(before->data_root, job->data_root) && before->bytes.len == job->bytes.len &&
           memcmp(before->bytes.bytes, job->bytes.bytes, job->bytes.len) == 0;
}

/* False: one of them is not proved. */
static bool check_data(const struct group *g, const uint8_t *ns)
{
    struct dsdn_row_set_job jobs[GROUP];
    const struct dsdn_row_set_job *job_of[GROUP];
    struct dsdn_nmt_rows rows;
    size_t cnt = 0;
    for (size_t i = 0; i < g->cnt; i++) {
        job_of[i] = NULL;
        if (!g->checks[i]->wants_blobs) continue;
        jobs[cnt] = (struct dsdn_row_set_job){.bytes = g->parts[i].row_set, .data_root = g->checks[i]->header.data_hash.bytes};
        if (!cnt || !repeats(&jobs[cnt - 1], &jobs[cnt])) cnt++;
        job_of[i] = &jobs[cnt - 1];
    }
    if (!cnt) return true;
    dsdn_row_sets_verify(jobs, cnt, ns);
    dsdn_nmt_rows_start(&rows, ns, 0);
    for (size_t i = 0; i < g->cnt; i++)
        if (job_of[i] && (job_of[i]->rc || proof_add_rows(&g->parts[i], &job_of[i]->set, &rows, &g->checks[i]->blobs))) return false;
    return !dsdn_nmt_rows_finish(&rows, NULL);
}

void dsdn_celestia_proofs_check(struct dsdn_proof_check *checks, size_t cnt, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                struct dsdn_key_cache *keys)
{
    struct group g;
    for (size_t at = 0; at < cnt; at += GROUP) {
        check_headers(&g, checks + at, cnt - at);
        bool all_proved = check_data(&g, ns);
        for (size_t i = 0; i < g.cnt; i++) {
            struct dsdn_proof_check *c = g.checks[i];
            if (g.parts[i].step_cnt || c->step.len) c->steps = calloc(g.parts[i].step_cnt + (c->step.len != 0), sizeof *c->steps);
            if (!c->wants_blobs) continue;
            if (all_proved)
                proof_name_blobs(&c->blobs, c->proof, &c->header, c->hash);
            else
                dsdn_height_blobs_free(&c->blobs);
            c->proved = all_proved || !dsdn_celestia_proof_verify(c->proof, ns, c->hash, &c->blobs, NULL);
        }
    }
    proof_check_steps(checks, cnt, keys);
}

void dsdn_proof_check_free(struct dsdn_proof_check *check)
{
    if (check->blobs.memory) dsdn_height_blobs_free(&check->blobs);
    free(check->steps);
    check->steps = NULL;
}
