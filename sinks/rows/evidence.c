#include "sinks/rows/evidence.h"

#include "log/hash.h"
#include "roles/dsdn.h"

/* ---- signed roots ---- */

static int read_head(struct rows_source *source, struct bytes_in *in, struct rows_signed *root,
                     struct dsdn_error *error)
{
    const uint8_t *start = in->at;
    struct rows_entry entry;
    if (!rows_get_entry(in, dsdn_sys_TABLE_head, &entry))
        return dsdn_fail(error, DSDN_E_PROOF, "the root comes without a head");
    int rc = rows_source_keep(source, &root->roots, dsdn_sys_TABLE_head,
                              (struct dsdn_view){start, (size_t)(in->at - start)}, error);
    if (rc) return rc;
    if (!rows_decode(dsdn_sys_TABLE_head, entry, NULL, NULL, &root->head))
        return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED, "this release cannot read the head of the state");
    return dsdn_catalogue_version(&dsdn_catalogue, root->head.version, error);
}

int rows_signed_check(struct rows_source *source, const struct dsdn_signers *signers, struct dsdn_view answer,
                      struct rows_signed *root, struct dsdn_error *error)
{
    struct bytes_in in = rows_in(answer);
    struct rows_tally tally;
    int rc = rows_get_roots(&in, &root->roots, error);
    if (!rc) rc = read_head(source, &in, root, error);
    if (rc) return rc;
    if (!dsdn_equal32(root->head.genesis, signers->genesis))
        return dsdn_fail(error, DSDN_E_PROOF, "the root is of another network");
    const struct rows_statement statement = rows_statement_of(&root->head, root->roots.state);
    rc = rows_tally_open(&tally, &statement, signers, error);
    if (!rc && !rows_tally_add(&tally, (struct dsdn_view){in.at, (size_t)(in.end - in.at)}))
        rc = dsdn_fail(error, DSDN_E_PROOF, "a validator's signature on the root is not valid");
    if (!rc && !rows_tally_suffices(&tally))
        rc = dsdn_fail(error, DSDN_E_UNVERIFIED,
                       "only %u of the %u known validators have signed the newest root", tally.cnt,
                       signers->cnt);
    if (!rc) root->finality = rows_tally_finality(&tally);
    root->vote_cnt = tally.cnt;
    root->signer_cnt = signers->cnt;
    rows_tally_close(&tally);
    return rc;
}

/* ---- outcomes ---- */

static int read_batch(struct bytes_in *in, struct dsdn_prepared *batch, struct dsdn_view *failures,
                      struct dsdn_error *error)
{
    const struct dsdn_view bytes = rows_get_part(in);
    *failures = rows_get_part(in);
    int rc = in->failed ? DSDN_E_TRUNCATED
                        : dsdn_prepare(batch, &dsdn_catalogue, 0, bytes.bytes, bytes.len, error);
    if (!rc) rc = dsdn_prepare_hashes(&batch, 1, DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS, error);
    return rc && rc != DSDN_E_NO_MEMORY ? dsdn_fail(error, DSDN_E_PROOF, "a batch is damaged") : rc;
}

static void extend_transcript(uint8_t transcript[32], const struct dsdn_prepared *batch,
                              struct dsdn_view failures)
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/outcomes/1");
    dsdn_sha256_update(&sum, transcript, 32);
    dsdn_sha256_update(&sum, batch->batch.hash, 32);
    dsdn_sha256_update(&sum, failures.bytes, failures.len);
    dsdn_sha256_final(&sum, transcript);
}

static void set_outcomes(struct dsdn_prepared *batch, uint64_t first_ordinal, struct dsdn_view failures)
{
    for (uint32_t op = 0; op < batch->op_cnt; op++) batch->outcomes[op] = DSDN_OUTCOME_OK;
    for (struct bytes_in in = rows_in(failures); rows_more(&in);) {
        uint64_t op = bytes_get_number(&in, 8) - first_ordinal;
        uint8_t number = (uint8_t)bytes_get_number(&in, 1);
        uint16_t code = (uint16_t)bytes_get_number(&in, 2);
        if (op < batch->op_cnt) batch->outcomes[op] = DSDN_OUTCOME(number, code);
    }
}

int rows_outcomes_each(const struct dsdn_sys_row_head *head, struct dsdn_view answer,
                       void (*each)(void *user, const struct dsdn_prepared *batch), void *user,
                       struct dsdn_error *error)
{
    struct bytes_in batches = rows_in(answer);
    struct dsdn_prepared batch = {.bundle_cnt = 0};
    struct dsdn_view failures;
    uint8_t transcript[32];
    uint64_t ordinal = head->event_count;
    int rc = DSDN_OK;
    if (!answer.len) return DSDN_OK;
    bytes_get(&batches, transcript, sizeof transcript);
    for (struct bytes_in in = batches; rows_more(&in) && !(rc = read_batch(&in, &batch, &failures, error));
         ordinal -= batch.op_cnt)
        extend_transcript(transcript, &batch, failures);
    if (!rc && !dsdn_equal32(transcript, head->transcript))
        rc = dsdn_fail(error, DSDN_E_PROOF, "the outcomes do not lead to the signed root");
    for (; !rc && rows_more(&batches) && !(rc = read_batch(&batches, &batch, &failures, error));
         ordinal += batch.op_cnt) {
        set_outcomes(&batch, ordinal, failures);
        each(user, &batch);
    }
    dsdn_prepared_free(&batch);
    return rc;
}
