/* words.c: counts the words of its input, and in its store those of all runs together. */
#include "dsdn.h"

int dsdn_run(void)
{
    uint32_t len = dsdn_input_size();
    char *text = dsdn_alloc(len);
    uint64_t words = 0, before = 0;
    if (!text) dsdn_abort(1);
    dsdn_input_read(text, 0, len);
    for (uint32_t i = 0; i < len; i++) words += text[i] > ' ' && (i + 1 == len || text[i + 1] <= ' ');

    (void)dsdn_store_read(&before, 0, sizeof before); /* stays 0 the first time */
    before += words;
    dsdn_store_write(0, &before, sizeof before);

    dsdn_print_number(words);
    dsdn_print(" words, ");
    dsdn_print_number(before);
    dsdn_print(" in all\n");
    dsdn_say("counted");
    return 0;
}
