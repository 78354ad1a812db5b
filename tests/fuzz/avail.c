/* Responses of an Avail light client, and what anybody can post under an application ID. */
#include "tests/fuzz/fuzz.h"

#include "adapters/avail/parts.h"
#include "adapters/avail/responses.h"

static void check_blobs(const struct avail_assembly *a)
{
    CHECK(!a->needs);
    for (uint32_t i = 0; i < a->blob_cnt; i++) CHECK(a->blobs[i].index == i && a->blobs[i].len);
}

/* Every earlier block has the same transactions. */
static void assemble(struct dsdn_view transactions)
{
    struct avail_assembly a = {.block = 0};
    CHECK(!avail_assembly_begin(&a, 100, transactions, NULL));
    while (a.needs) CHECK(a.needs < 100 && !avail_assembly_give(&a, transactions, NULL));
    check_blobs(&a);
    avail_assembly_free(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_view body = {data, size};
    struct dsdn_buffer list = {NULL, 0, 0};
    struct avail_status status;
    struct avail_header header;
    uint64_t block;
    enum avail_block_state state;
    if (!avail_read_status(body, &status, NULL)) CHECK(status.latest <= UINT32_MAX);
    if (!avail_read_header(body, 42, &header, NULL)) CHECK(header.time_ms && header.time_ms % AVAIL_SLOT_MS == 0);
    if (!avail_read_submitted(body, &block, NULL)) CHECK(block);
    (void)avail_read_block(body, &state, NULL);
    (void)avail_read_rpc_hash(body, header.hash, NULL);
    if (!avail_read_rpc_header(body, 42, &header, NULL)) CHECK(header.time_ms && header.number <= UINT32_MAX);
    if (!avail_read_data(body, &list, NULL)) assemble((struct dsdn_view){list.bytes, list.len});
    assemble(body);
    dsdn_buffer_free(&list);
    return 0;
}
