/* Replies of an SSH agent: whatever is read from one lies within it. */
#include "tests/fuzz/fuzz.h"

#include "log/ssh_agent.h"

static void check_key(void *self, const uint8_t public_key[32])
{
    const struct dsdn_view *reply = self;
    CHECK(public_key > reply->bytes && public_key + DSDN_KEY_LEN <= reply->bytes + reply->len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_view reply = {data, size};
    bool has_keys = dsdn_agent_read_keys(reply, check_key, &reply);
    const uint8_t *signature = dsdn_agent_read_signature(reply);
    CHECK(!signature || (!has_keys && signature > data && signature + DSDN_SIGNATURE_LEN <= data + size));
    return 0;
}
