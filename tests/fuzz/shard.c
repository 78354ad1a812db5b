/* The files of `dsdn-replay shard`: as they come, with a correct checksum added, and as records of heights, which must
 * encode to the same bytes again. */
#include "products/audit/shard/shard.h"
#include "log/hash.h"

#define input fuzz_input /* both headers have a struct of this name */
#include "tests/fuzz/fuzz.h"

static void decode(struct dsdn_view file)
{
    static struct plan plan;
    struct result result;
    plan = (struct plan){0};
    if (!plan_decode(&plan, file, NULL))
        for (uint32_t i = 0; i < plan.task_cnt; i++)
            CHECK(plan.tasks[i].first < plan.tasks[i].end && (!i || plan.tasks[i].first == plan.tasks[i - 1].end));
    dsdn_json_unload(&plan.document);
    if (!result_decode(&result, file, NULL)) CHECK(result.range.done.first <= result.range.done.next && result.range.done.next <= result.end);
    range_free(&result.range);
}

static void decode_sealed(const char *tag, const uint8_t *line, size_t len)
{
    uint8_t checksum[32];
    char hex[65], *file = malloc(len + 96);
    CHECK(file);
    dsdn_tagged(tag, line, len, checksum);
    dsdn_hex_encode(checksum, 32, hex);
    memcpy(file, line, len);
    decode((struct dsdn_view){(const uint8_t *)file, len + (size_t)snprintf(file + len, 96, "{\"checksum\":\"%s\"}\n", hex)});
    free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_view rest = {data, size};
    struct dsdn_buffer blobs = {0}, again = {0};
    struct dsdn_da_height height;
    const uint8_t *newline = size ? memchr(data, '\n', size) : NULL;
    decode(rest);
    if (newline) {
        decode_sealed("dsdn/shard-plan/1", data, (size_t)(newline + 1 - data));
        decode_sealed("dsdn/shard-result/1", data, (size_t)(newline + 1 - data));
    }
    while (!height_decode(&rest, &blobs, &height, NULL)) CHECK(!height_encode(&height, &again, NULL));
    CHECK(again.len == size - rest.len && (!again.len || memcmp(again.bytes, data, again.len) == 0));
    dsdn_buffer_free(&blobs);
    dsdn_buffer_free(&again);
    return 0;
}
