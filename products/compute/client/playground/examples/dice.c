/* Each run gets the present time and new dice.
 * Both come from the run's input, not from the node,
 * so anyone can repeat the run and check it. */
#include <stdio.h>
#include <time.h>
#include <unistd.h>

int main(void)
{
    char date[32];
    time_t now = time(NULL);
    strftime(date, sizeof date, "%F %T", gmtime(&now));
    printf("time: %s\n", date);

    unsigned dice[5];
    if (getentropy(dice, sizeof dice) != 0) return 1;
    printf("dice:");
    for (int i = 0; i < 5; i++) printf(" %u", dice[i] % 6 + 1);
    putchar('\n');
    return 0;
}
