/* Addresses, folder names, keys, times and modes: what is accepted is valid, and what is written is read back. */
#include "tests/fuzz/fuzz.h"

#include "client/folders/private.h"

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
    free(text);
    return 0;
}
