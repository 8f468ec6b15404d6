# A gossiped set. Each node appends the values that it learns to a journal, and pushes the part that a peer has not confirmed.
# A node knows the peers of its start, and each that has spoken to it since, so joining and leaving need no hook.
#
# With --old, a PUSH has its values in the text `values`. The present version has them in the array `entries`.
#
# BUG=keeps-cursor   tracks confirmations by a peer's port instead of its journal, so a wiped peer never gets the old values.
# BUG=renames-field  sends only `entries`. An old node takes such a PUSH for empty, and confirms it.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use List::Util qw(max min);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

$SIG{PIPE} = 'IGNORE';
my $is_old = grep { $_ eq '--old' } @ARGV;
my $max_batch = 100;
my %journal_at = map { $_ => 'unknown' } split ' ', $ENV{OTHERS};
my %confirmed;

open my $journal, '+>>', 'journal' or die "journal: $!";
-s $journal or syswrite $journal, int(rand 1e12) . "\n" or die "journal: $!";
seek $journal, 0, 0;
chomp(my ($id, @values) = <$journal>);
my %known = map { $_ => 1 } @values;
my $gossip = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT_GOSSIP}", Proto => 'udp') or die "bind: $!";
my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ENV{PORT}", Listen => 512, ReuseAddr => 1) or die "listen: $!";
my $sockets = IO::Select->new($gossip, $listener);

sub learn {
    for my $value (grep { !$known{$_}++ } @_) {
        syswrite $journal, "$value\n" or die "journal: $!";
        push @values, $value;
    }
}

sub post {
    my ($port, $type, @members) = @_;
    my $message = join ',', qq("type":"$type","port":$ENV{PORT_GOSSIP},"journal":$id), @members;
    send $gossip, "{$message}", 0, pack_sockaddr_in($port, INADDR_LOOPBACK);
}

sub push_to {
    my ($port) = @_;
    my $from = $confirmed{$journal_at{$port}} // 0;
    my $to = min($from + $max_batch, scalar @values);
    my @batch = @values[$from .. $to - 1];
    my @members = qq("from":$from,"to":$to);
    push @members, qq("values":"@batch") if $is_old || $ENV{BUG} ne 'renames-field';
    push @members, '"entries":[' . join(',', map { qq("$_") } @batch) . ']' unless $is_old;
    post($port, 'PUSH', @members);
}

sub receive {
    defined recv $gossip, my $datagram, 65536, MSG_DONTWAIT or return;
    my %message = $datagram =~ /"(\w+)":(\d+|"[^"]*"|\[[^]]*\])/g;
    my $peer = $journal_at{$message{port}} = $ENV{BUG} eq 'keeps-cursor' ? $message{port} : $message{journal};
    if ($message{type} eq '"PUSH"') {
        delete $message{entries} if $is_old;
        learn(($message{entries} // $message{values} // '') =~ /\w+/g);
        post($message{port}, 'ACK', qq("of":$message{journal},"from":$message{from},"to":$message{to}));
    } elsif ($message{of} == $id && $message{from} <= ($confirmed{$peer} //= 0)) {
        $confirmed{$peer} = max($confirmed{$peer}, $message{to});
    }
}

sub serve {
    my ($client) = @_;
    my $line = <$client> // '';
    if (my ($value) = $line =~ /^add (\w+)\n/) {
        learn($value);
        print {$client} "ok\n";
    }
    print {$client} "ok @values\n" if $line eq "list\n";
    $sockets->remove($client);
    close $client;
}

my $next_round = 0;
while (1) {
    if (clock_gettime(CLOCK_MONOTONIC) >= $next_round) {
        push_to($_) for keys %journal_at;
        $next_round = clock_gettime(CLOCK_MONOTONIC) + 0.04;
    }
    for my $socket ($sockets->can_read(0.02)) {
        if    ($socket == $gossip)   { receive() }
        elsif ($socket == $listener) { $sockets->add($listener->accept // ()) }
        else                         { serve($socket) }
    }
}
