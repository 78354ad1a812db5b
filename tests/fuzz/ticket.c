/* Tickets: one that is accepted can be written, and reads the same again.  The input is tried as text, and as the content of a
 * ticket with a correct checksum. */
#include "tests/fuzz/fuzz.h"

#include "adapters/tickets/ticket.h"

static void check(const char *text)
{
    static char written[TICKET_TEXT_CAP];
    struct ticket t, again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = ticket_parse(text, &t, &error);
    CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
    if (rc) return;
    CHECK(ticket_is_meant(text));
    CHECK_OK(ticket_format(&t, written, &error), &error);
    CHECK_OK(ticket_parse(written, &again, &error), &error);
    CHECK(memcmp((const uint8_t *)&t, (const uint8_t *)&again, sizeof t) == 0);
}

static void check_content(const uint8_t *data, size_t size)
{
    uint8_t bytes[2048] = {1}, hash[32];
    char text[2 * sizeof bytes] = "dsdnticket", *at = text + strlen(text);
    if (size > sizeof bytes - 8) return;
    dsdn_store16(bytes + 1, (uint16_t)(size + 7));
    memcpy(bytes + 3, data, size);
    dsdn_sha256(bytes, size + 3, hash);
    memcpy(bytes + 3 + size, hash, 4);
    for (size_t bit = 0; bit < 8 * (size + 7); bit += 5)
        *at++ = "abcdefghijklmnopqrstuvwxyz234567"[(bytes[bit / 8] << 8 | bytes[bit / 8 + 1]) >> (11 - bit % 8) & 31];
    check(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    CHECK(text);
    check(text);
    (void)ticket_address_valid(text);
    check_content(data, size);
    free(text);
    return 0;
}
