/* The genesis ceremony: the input is tried as an entry, as a draft, and as the value of each option that allocates tokens. */
#include "tests/fuzz/fuzz.h"

#include "products/network/coordinator/entries.h"

static void check_entry(const uint8_t *data, size_t size)
{
    struct genesis_entry entry, again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_sign_key key;
    struct dsdn_text text;
    int rc = genesis_entry_parse(&entry, data, size, &error);
    CHECK(rc == error.code);
    if (rc && rc != DSDN_E_SIGNATURE) return;
    dsdn_sign_key_from_seed(&key, entry.draft);
    genesis_entry_sign(&entry, &key);
    dsdn_text_init(&text, ENTRY_FILE_MAX, 2);
    genesis_entry_write(&entry, &text);
    CHECK_OK(dsdn_text_status(&text, &error), &error);
    CHECK_OK(genesis_entry_parse(&again, text.bytes, text.len, &error), &error);
    CHECK(again.validator.units == entry.validator.units && again.balance.units == entry.balance.units);
    dsdn_text_free(&text);
}

/* The part before the first zero byte is the draft, and each later part an option's value. */
static void check_draft(const char *text, size_t size)
{
    struct accounts accounts = {.balances = NULL};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct genesis_draft draft;
    struct dsdn_genesis genesis;
    for (const char *value = text + strlen(text) + 1; value < text + size; value += strlen(value) + 1)
        (void)(*value == 'v' ? accounts_add_validator(&accounts, value + 1) : accounts_add_faucet(&accounts, value));
    if (!genesis_draft_parse(&draft, text, strlen(text), &error)) {
        if (!accounts_declare(&accounts, draft.profile, true, &draft.genesis.event, &genesis, &error)) {
            struct dsdn_genesis again;
            const struct accounts none = {.balances = NULL};
            CHECK_OK(accounts_declare(&none, draft.profile, true, &genesis.event, &again, &error), &error);
            CHECK(dsdn_equal32(again.hash, genesis.hash));
            dsdn_genesis_free(&again);
            dsdn_genesis_free(&genesis);
        }
        dsdn_genesis_free(&draft.genesis);
    }
    accounts_free(&accounts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(size + 1, 1);
    CHECK(text);
    if (size) memcpy(text, data, size);
    check_entry(data, size);
    check_draft(text, size);
    free(text);
    return 0;
}
