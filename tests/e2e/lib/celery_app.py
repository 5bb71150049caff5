"""A Celery application with one task, which notes its number in the file $DONE."""

import os
import sys

from celery import Celery

app = Celery("celery_app", broker=os.environ["BROKER"])


@app.task(name="note")
def note(number: int) -> None:
    with open(os.environ["DONE"], "a") as done:
        print(number, file=done)


if __name__ == "__main__":
    for each in range(int(sys.argv[1]), int(sys.argv[2])):
        note.delay(each)
