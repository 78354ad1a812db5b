/* Addresses, folder names, keys, times, modes, the moment of --at and the file `writer`: what is accepted is valid, and what is
 * written is read back. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/client/buckets/bucket_history.h"
#include "products/storage/client/folders/private.h"
#include "products/storage/remote/bucket_writer.h"

#include <strings.h>
#include <time.h>

static void try_moment(const char *text)
{
    struct client_moment m, again;
    struct tm tm;
    char written[64];
    if (client_moment_parse(text, &m, NULL)) return;
    CHECK((m.kind == MOMENT_SNAPSHOT) == !bucket_snapshot_name_check(text, NULL));
    if (m.kind == MOMENT_BATCH) CHECK(m.number == strtoull(text + strlen("seq:"), NULL, 10));
    if (m.kind != MOMENT_TIME) return;
    CHECK(gmtime_r(&(time_t){(time_t)(m.number / 1000)}, &tm) && labs(tm.tm_year + 1900 - strtol(text, NULL, 10)) <= 1);
    if (tm.tm_year + 1900 > 9999) return;
    size_t len = strftime(written, sizeof written, "%Y-%m-%dT%H:%M:%S", &tm);
    (void)snprintf(written + len, sizeof written - len, ".%03uZ", (unsigned)(m.number % 1000));
    CHECK(!client_moment_parse(written, &again, NULL) && again.kind == MOMENT_TIME && again.number == m.number);
}

static void try_writer(const char *line, size_t len)
{
    struct bucket_writer writer;
    char id[33];
    if (!bucket_writer_parse(line, len, &writer)) return;
    dsdn_hex_encode(writer.id, sizeof writer.id, id);
    CHECK(!strncasecmp(id, line, 32) && strspn(id, "0") < 32 && !writer.name[BUCKET_WRITER_NAME_MAX]);
    for (size_t i = 0; writer.name[i]; i++)
        CHECK(writer.name[i] >= ' ' && writer.name[i] <= '~' && (writer.name[i] == line[33 + i] || writer.name[i] == '?'));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), name[BUCKET_NAME_MAX + 1], written[FOLDER_VALUE_CAP];
    struct folder_address a;
    struct timespec time, again;
    uint32_t mode;
    if (!text) return 0;
    if (!folder_address_parse(text, &a, NULL)) CHECK(strlen(a.key) <= BUCKET_KEY_MAX && (!*a.name || !bucket_name_check(a.name, NULL)));
    if (!folder_bucket_name(text, name, NULL)) CHECK(!bucket_name_check(name, NULL));
    if (!folder_path_fault(text)) CHECK(*text != '/' && strncmp(text, "../", 3) != 0 && !strstr(text, "/../") && !strstr(text, "//"));
    if (folder_mode_parse(text, &mode)) CHECK(mode <= 0777 || (mode & ~0777u) == S_IFLNK);
    if (folder_time_parse(text, &time)) {
        folder_time_format(time, written);
        CHECK(folder_time_parse(written, &again) && again.tv_sec == time.tv_sec && again.tv_nsec == time.tv_nsec);
    }
    try_moment(text);
    try_writer((const char *)data, size);
    free(text);
    return 0;
}
