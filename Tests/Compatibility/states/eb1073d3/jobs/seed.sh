#!/bin/sh
cat ./*.sql
echo "$COLOUR" >> runs
